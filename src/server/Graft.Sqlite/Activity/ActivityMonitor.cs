namespace Graft.Sqlite;

/// <summary>
/// Lists this node's running writes, running queries and open transactions, and stops them on request or at their time
/// limits. Thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="inline">Whether all work runs on the caller's thread, where no timer could interrupt it.</param>
internal sealed class ActivityMonitor(TimeProvider time, bool inline)
{
    internal static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(100);

    // Half of a write's default timeout.
    private static readonly TimeSpan BlockingMin = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly HashSet<TrackedWork> _running = [];

    // The start differs between nodes and between restarts, so that an ID doesn't match unrelated work.
    private ulong _number = unchecked((ulong)(time.GetUtcNow().UtcTicks ^ time.GetTimestamp()) * 0x9E3779B97F4A7C15);
    private ITimer? _timer;
    private volatile bool _hasQueuedWrites;
    private int _waiters;
    private long _canceled;
    private long _timedOut;

    /// <summary>Whether other clients' writes are waiting for the write that is being executed.</summary>
    internal bool AreWritesWaiting => _hasQueuedWrites || Volatile.Read(ref _waiters) > 0;

    /// <summary>The number of successful cancellations.</summary>
    internal long Canceled => Interlocked.Read(ref _canceled);

    /// <summary>The number of writes and transactions that reached their time limits.</summary>
    internal long TimedOut => Interlocked.Read(ref _timedOut);

    /// <summary>Records whether other clients' writes are waiting in the leader's queue.</summary>
    internal void SetQueuedWrites(bool hasAny) => _hasQueuedWrites = hasAny;

    /// <summary>Changes the number of writes that are waiting to enter the leader's queue.</summary>
    internal void AddWaiters(int count) => Interlocked.Add(ref _waiters, count);

    /// <summary>Lists work until <see cref="TrackedWork.End"/> is called.</summary>
    internal TrackedWork Track(IStoppableWork work)
    {
        lock (_gate)
        {
            var tracked = new TrackedWork(this, work, unchecked(++_number), time);
            _running.Add(tracked);
            if (_timer is null && !inline && work.Kind != SqlActivityKind.Query)
            {
                _timer = time.CreateTimer(
                    static monitor => ((ActivityMonitor)monitor!).Sample(),
                    this,
                    SampleInterval,
                    Timeout.InfiniteTimeSpan
                );
            }

            return tracked;
        }
    }

    internal void Remove(TrackedWork tracked)
    {
        lock (_gate)
        {
            _running.Remove(tracked);
        }
    }

    /// <summary>Describes all work, oldest first.</summary>
    internal SqlActivity[] List(bool includesSql) =>
        [
            .. Snapshot()
                .Select(each => each.Describe(includesSql))
                .OfType<SqlActivity>()
                .OrderByDescending(static each => each.Age),
        ];

    /// <summary>Returns the ID of the oldest work that has kept other writes waiting for long, or null.</summary>
    internal string? FindBlockingWork() =>
        Array.Find(List(includesSql: false), static each => each.BlocksWrites && each.BlockingTime >= BlockingMin)?.Id;

    /// <summary>Stops the work that has an ID, and returns whether there was any.</summary>
    internal bool Cancel(string id)
    {
        bool isStopped = Array.Find(Snapshot(), each => each.Id == id)?.TryStop(StopReasons.Canceled) == true;
        Interlocked.Add(ref _canceled, isStopped ? 1 : 0);
        return isStopped;
    }

    /// <summary>Stops all work.</summary>
    internal void StopAll(SqlFailure reason) => Array.ForEach(Snapshot(), each => each.TryStop(reason));

    private TrackedWork[] Snapshot()
    {
        lock (_gate)
        {
            return [.. _running];
        }
    }

    private void Sample()
    {
        Interlocked.Add(ref _timedOut, Snapshot().Count(static each => each.Sample()));
        lock (_gate)
        {
            if (_running.Count > 0)
            {
                _timer!.Change(SampleInterval, Timeout.InfiniteTimeSpan);
            }
            else
            {
                _timer!.Dispose();
                _timer = null;
            }
        }
    }
}
