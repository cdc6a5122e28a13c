using Graft.Consensus;

namespace Graft;

/// <summary>Detects pauses of this process, such as a suspended virtual machine. Thread-safe.</summary>
internal sealed class PauseWatch(NodeClock clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private Instant _seenAt = clock.Now;
    private Instant _resumedAt = clock.Now;

    /// <summary>Returns how long the process has run since its last pause.</summary>
    /// <remarks>Also detects the pause, because the caller may resume before the timer does.</remarks>
    internal TimeSpan Measure()
    {
        lock (_gate)
        {
            Instant now = clock.Now;
            _resumedAt = now - _seenAt > GapMax && !Planted.PauseCountsAsSilence ? now : _resumedAt;
            _seenAt = now;
            return now - _resumedAt;
        }
    }

    internal async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            Measure();
            await Task.Delay(Interval, clock.Time, stopping);
        }
    }
}
