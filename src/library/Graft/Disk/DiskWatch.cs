using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Measures whether the node's disk makes progress, and how slow its fsyncs are. Thread-safe.</summary>
/// <remarks>Only <see cref="TestIfIdle"/> touches the disk, so a hung disk never delays an answer.</remarks>
/// <param name="files">The node's files, or null if the disk is simulated.</param>
/// <param name="listStates">Lists the files of the state machines, which may be on other volumes.</param>
/// <param name="flushes">The log's writes.</param>
/// <param name="clock">The node's clock.</param>
internal sealed class DiskWatch(
    TrackedFiles? files,
    Func<IEnumerable<TrackedFiles?>> listStates,
    FlushWatch flushes,
    NodeClock clock
)
{
    // The duration of a larger write depends on the disk's bandwidth, which doesn't matter for a vote.
    private const long SmallWriteBytesMax = 1 << 20;

    // A write shows no progress until it ends, so it gets the time that a very slow disk would need.
    private const long BytesPerSecondMin = 2 << 20;

    private static readonly TimeSpan LatencyAgeMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly PendingSince _test = new();
    private readonly PendingSince _loading = new();
    private readonly PendingSince _readPeriod = new();
    private readonly TimeSpan[] _latencies = new TimeSpan[3];
    private volatile PendingReads? _hung;
    private volatile string? _error;
    private volatile bool _hasFlushed;
    private long _progressAt = clock.Now.Ticks;
    private Instant _measuredAt = clock.Now;
    private int _nextLatency;
    private int _loads;

    /// <summary>Why the last test write failed, or null.</summary>
    internal string? Error => _error;

    /// <summary>The shortest of the last three fsyncs, so that outliers don't count. Zero if none is recent.</summary>
    internal TimeSpan Latency
    {
        get
        {
            lock (_gate)
            {
                return clock.Now - _measuredAt <= LatencyAgeMax ? _latencies.Min() : TimeSpan.Zero;
            }
        }
    }

    /// <summary>Returns for how long pending reads or writes have not advanced.</summary>
    /// <param name="logWrite">The age of the caller's oldest unfinished log write.</param>
    /// <param name="now">The current time.</param>
    internal TimeSpan DelayAt(TimeSpan logWrite, Instant now)
    {
        long write = Math.Max(logWrite.Ticks, _test.AgeAt(now).Ticks);

        // Loads also wait behind other work, so they count only for a disk whose reads aren't tracked.
        long read =
            files is null ? _loading.AgeAt(now).Ticks
            : _hung is { HasEarlier: true } ? _readPeriod.AgeAt(now).Ticks
            : 0;
        long allowance = flushes.PendingBytes / BytesPerSecondMin * TimeSpan.TicksPerSecond;
        return new TimeSpan(Math.Max(read, Math.Min(write, now.Ticks - Volatile.Read(ref _progressAt)) - allowance));
    }

    /// <summary>Records that the log's writer isn't stuck, even if writes are waiting for it.</summary>
    internal void RecordProgress() => Volatile.Write(ref _progressAt, clock.Now.Ticks);

    internal void RecordFlush(FlushReport flush)
    {
        (TimeSpan elapsed, long bytes, _, _) = flush;
        RecordProgress();
        _hasFlushed = true;
        if (bytes <= SmallWriteBytesMax)
        {
            RecordLatency(elapsed, clock.Now);
        }
    }

    /// <summary>Records that a read of old log entries was queued.</summary>
    internal void BeginLoad()
    {
        lock (_gate)
        {
            if (_loads++ == 0)
            {
                _loading.Set(clock.Now);
            }
        }
    }

    internal void EndLoad()
    {
        lock (_gate)
        {
            _loading.Set(--_loads == 0 ? Instant.Never : clock.Now);
        }
    }

    /// <summary>Looks for a read that has been running since the previous call. Called by one timer.</summary>
    internal void CheckReads()
    {
        if (_hung is { HasEarlier: true })
        {
            return;
        }

        _hung = null;
        foreach (TrackedFiles? each in listStates().Append(files).Distinct())
        {
            _hung = each is null || each.Reads.TryAdvance() ? _hung : each.Reads;
        }

        if (_hung is null)
        {
            _readPeriod.Set(clock.Now);
        }
    }

    /// <summary>Tests the disk, unless the log has used it since the previous call. May block.</summary>
    /// <remarks>The test rewrites a byte of the lock file, which needs no space and can't damage any data.</remarks>
    internal void TestIfIdle()
    {
        if (_hasFlushed || files?.List(FileUse.Lock) is not [var file, ..])
        {
            (_hasFlushed, _error) = (false, null);
            return;
        }

        Instant began = clock.Now;
        _test.Set(began);
        _error = file.Handle?.TestWrite();
        _test.Clear();
        RecordLatency(clock.Now - began, clock.Now);
    }

    private void RecordLatency(TimeSpan latency, Instant now)
    {
        lock (_gate)
        {
            _latencies[_nextLatency] = latency;
            (_nextLatency, _measuredAt) = ((_nextLatency + 1) % _latencies.Length, now);
        }
    }
}
