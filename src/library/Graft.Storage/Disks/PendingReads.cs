namespace Graft.Storage;

/// <summary>Finds a read that hangs while others complete, without reading a clock for each read.</summary>
/// <remarks>Any thread may read. Only one may call <see cref="TryAdvance"/>.</remarks>
internal sealed class PendingReads
{
    // The unfinished reads of the current period and of the previous one.
    private readonly int[] _counts = new int[2];
    private volatile int _period;

    /// <summary>Whether a read that began before the current period is still running.</summary>
    internal bool HasEarlier => Volatile.Read(ref _counts[1 - _period]) > 0;

    /// <summary>Counts a read, and returns the argument for <see cref="End"/>.</summary>
    internal int Begin()
    {
        int period = _period;
        Interlocked.Increment(ref _counts[period]);
        return period;
    }

    internal void End(int period) => Interlocked.Decrement(ref _counts[period]);

    /// <summary>Starts a new period, unless a read has been running throughout the current one.</summary>
    internal bool TryAdvance()
    {
        if (HasEarlier)
        {
            return false;
        }

        _period = 1 - _period;
        return true;
    }
}
