namespace Graft.Sqlite;

/// <summary>Tracks the open optimistic transactions that have written, to predict their commits. Thread-safe.</summary>
internal sealed class OptimisticWriters(TimeProvider time)
{
    private const int BusyMin = 8;

    // A transaction that has been silent for this long does not delay other commits.
    private static readonly TimeSpan SilenceMax = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, long> _lastCalls = [];

    /// <inheritdoc cref="ILockingStateMachine.ExpectsCommits"/>
    internal bool AreBusy
    {
        get
        {
            lock (_gate)
            {
                return _lastCalls.Count >= BusyMin
                    && _lastCalls.Values.Where(at => time.GetElapsedTime(at) < SilenceMax).Skip(BusyMin - 1).Any();
            }
        }
    }

    internal void RecordCall(ulong transaction)
    {
        lock (_gate)
        {
            _lastCalls[transaction] = time.GetTimestamp();
        }
    }

    internal void Remove(ulong transaction)
    {
        lock (_gate)
        {
            _lastCalls.Remove(transaction);
        }
    }
}
