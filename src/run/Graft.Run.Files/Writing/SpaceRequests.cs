namespace Graft.Run.Files;

/// <summary>Limits how often rejected commands may free disk space at the expense of the trash. Thread-safe.</summary>
/// <remarks>
/// The leader measures its own space and that of its followers only periodically, so a rejection can outlast the
/// shortage. If freeing space has no effect even then, the pause before the next attempt doubles.
/// </remarks>
/// <param name="time">The clock.</param>
internal sealed class SpaceRequests(TimeProvider time)
{
    // As long as the leader trusts a follower's report of its space.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private bool _isFreeing;
    private long _freedAt;
    private int _count;

    // The time after _freedAt in which nothing more is freed. Zero if the freed space has had its effect.
    private TimeSpan _pause;

    /// <summary>The number of times that space has been freed.</summary>
    internal int Count => Volatile.Read(ref _count);

    /// <summary>Records that the leader has accepted a command that it had rejected.</summary>
    internal void OnAccepted()
    {
        lock (_gate)
        {
            _pause = TimeSpan.Zero;
        }
    }

    /// <summary>Frees space, or waits briefly for the effect of an earlier request.</summary>
    /// <param name="free">The value of <see cref="PageRun.FreeSpace"/>.</param>
    /// <param name="shortage">The space that the rejected command lacks.</param>
    /// <param name="cancellation">Prevents another attempt after the wait.</param>
    /// <returns>Whether to send the command again.</returns>
    internal async ValueTask<bool> RequestAsync(
        Func<SpaceShortage, ValueTask<bool>> free,
        SpaceShortage shortage,
        CancellationToken cancellation
    )
    {
        bool mustWait;
        lock (_gate)
        {
            TimeSpan elapsed = time.GetElapsedTime(_freedAt);
            bool isPaused = _pause > TimeSpan.Zero && elapsed < _pause;
            mustWait = _isFreeing || (isPaused && elapsed < SettleTime);
            if (isPaused && !mustWait)
            {
                return false;
            }

            _isFreeing |= !mustWait;
        }

        if (mustWait)
        {
            await Task.Delay(PollInterval, time, CancellationToken.None);
            return !cancellation.IsCancellationRequested;
        }

        bool isFreed = false;
        try
        {
            isFreed = await free(shortage);
            return isFreed;
        }
        finally
        {
            lock (_gate)
            {
                _isFreeing = false;
                if (isFreed)
                {
                    (_freedAt, _pause) = (time.GetTimestamp(), _pause == TimeSpan.Zero ? SettleTime : 2 * _pause);
                    _count++;
                }
            }
        }
    }
}
