namespace Graft.Network;

/// <summary>Tracks whether a loop returns quickly enough to share a thread in a <see cref="LoopBatch"/>.</summary>
/// <remarks>The result is only a hint, so concurrent updates need no synchronization.</remarks>
/// <param name="time">The clock that measures the loop.</param>
internal sealed class LoopPace(TimeProvider time)
{
    /// <summary>The number of batches that a slow loop stays out of before it is measured again.</summary>
    internal const int BatchesSkipped = 64;

    // A loop counts as slow if fewer quick runs than this lie between two slow ones.
    private const int RecentRuns = 4;

    /// <summary>A loop that runs for longer gains more from its own thread than the handoff costs.</summary>
    internal static readonly TimeSpan QuickMax = TimeSpan.FromMicroseconds(250);

    private int _runsSinceSlow = RecentRuns;
    private int _toSkip;

    internal TimeProvider Time => time;

    /// <summary>Returns whether the loop may join the batch that is being formed.</summary>
    internal bool TryJoin()
    {
        if (_toSkip <= 0)
        {
            return true;
        }

        _toSkip--;
        return false;
    }

    /// <summary>Records how long the loop ran in a batch.</summary>
    internal void Record(TimeSpan taken)
    {
        // A single slow run is usually caused by preemption or a garbage collection.
        bool isSlow = taken > QuickMax;
        _toSkip = isSlow && _runsSinceSlow < RecentRuns ? BatchesSkipped : 0;
        _runsSinceSlow = isSlow ? 0 : Math.Min(_runsSinceSlow + 1, RecentRuns);
    }
}
