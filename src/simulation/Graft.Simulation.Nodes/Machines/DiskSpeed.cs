using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>The latency, the bandwidth and the hangs of a simulated disk.</summary>
/// <remarks>
/// Calls to a <see cref="SimulatedDisk"/> can't block the simulation's only thread. Their time is charged to the
/// operations that can wait instead: the log's fsyncs, reads of old entries, and calls to the state machine.
/// </remarks>
internal sealed class DiskSpeed(WorldLoop loop, SimulatedDisk disk, SeededRandom random)
{
    private long _chargedBytes;
    private TimeSpan _flushEndsAt;
    private TimeSpan _readsResumeAt;
    private TimeSpan _writesResumeAt;

    internal TimeSpan Latency { get; set; }

    /// <summary>The bandwidth for writes, or null for no limit.</summary>
    internal int? BytesPerSecond { get; set; }

    internal void HangReads(TimeSpan duration) => _readsResumeAt = loop.Elapsed + duration;

    internal void HangWrites(TimeSpan duration) => _writesResumeAt = loop.Elapsed + duration;

    internal TimeSpan NextReadTime() => TimeUntil(_readsResumeAt);

    /// <summary>Returns the duration of an fsync of everything that was written since the previous one.</summary>
    internal TimeSpan NextFlushTime()
    {
        double bytes = disk.WrittenBytes - _chargedBytes;
        _chargedBytes = disk.WrittenBytes;

        // A log that goes idle writes a mark, and a write that arrives during that fsync has to wait for it.
        TimeSpan markAt = _flushEndsAt + TimeSpan.FromMilliseconds(50);
        TimeSpan mark = loop.Elapsed > markAt ? TimeUntil(markAt + Latency) : TimeSpan.Zero;
        TimeSpan transfer = TimeSpan.FromSeconds((bytes / BytesPerSecond) ?? 0);
        TimeSpan jitter = random.Next(TimeSpan.Zero, TimeSpan.FromMilliseconds(4));
        TimeSpan time = TimeUntil(_writesResumeAt) + mark + Latency + transfer + jitter;
        _flushEndsAt = loop.Elapsed + time;
        return time;
    }

    private TimeSpan TimeUntil(TimeSpan end) => end > loop.Elapsed ? end - loop.Elapsed : TimeSpan.Zero;
}
