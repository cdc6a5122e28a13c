using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Runs the queries that arrived in one connection event on the thread that received them, and sends their responses
/// in one write. Each poller thread has one instance.
/// </summary>
/// <remarks>
/// The queries run after the event, when another thread can read the socket. A single step of SQLite can take seconds
/// and can't be interrupted, so a slow query keeps this thread, and a timer moves the rest of the batch to others.
/// </remarks>
/// <param name="time">The clock.</param>
internal sealed class QueryBatch(TimeProvider time) : IBatchWork
{
    /// <summary>Queries that take longer gain more from running in parallel.</summary>
    internal static readonly TimeSpan ShortMax = TimeSpan.FromMicroseconds(500);

    /// <summary>The timer's period. A query waits for the others of its batch for less than two periods.</summary>
    internal static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(2);

    [ThreadStatic]
    private static QueryBatch? _ofThread;

    private readonly Lock _gate = new();
    private readonly Queue<IBatchedQuery> _waiting = new();
    private readonly Queue<IBatchedQuery> _finished = new();
    private ITimer? _timer;
    private bool _isTimerSet;
    private long? _beganAt;

    // Set while the batch waits for the end of the event. Only the batch's own thread uses this field.
    private long? _scheduledAt;

#pragma warning disable RS0030 // Simulated code never runs on a poller thread.
    /// <summary>The current thread's batch, or null unless the thread is handling a request.</summary>
    internal static QueryBatch? Current =>
        InlineWork.IsOwnEvent ? _ofThread ??= new QueryBatch(TimeProvider.System) : null;
#pragma warning restore RS0030

    bool ILongWork.IsUrgent => false;

    bool IBatchWork.MayWait => _scheduledAt is { } since && time.GetElapsedTime(since) < ShortMax;

    /// <summary>Adds a query, or passes it on if the thread has other work after the event.</summary>
    internal void Add(IBatchedQuery query)
    {
        _scheduledAt ??= InlineWork.TryAddAfterEvent(this) ? time.GetTimestamp() : null;
        if (_scheduledAt is null)
        {
            query.PassOn();
            return;
        }

        lock (_gate)
        {
            _waiting.Enqueue(query);
        }
    }

    void ILongWork.PassOn()
    {
        _scheduledAt = null;
        PassOnWaiting();
    }

    void IThreadPoolWorkItem.Execute()
    {
        _scheduledAt = null;
        long last = time.GetTimestamp();
        lock (_gate)
        {
            _beganAt = _waiting.Count > 1 ? last : null;
            SetTimer_NeedsLock();
        }

        while (Take(_waiting) is { } query)
        {
            query.Run();
            lock (_gate)
            {
                _finished.Enqueue(query);
            }

            long now = time.GetTimestamp();
            if (time.GetElapsedTime(last, now) > ShortMax)
            {
                PassOnWaiting();
            }

            last = now;
        }

        using (InlineWork.GatherAfterEvent())
        {
            // The timer also covers the continuations, but not the end of the scope, which may refill the batch.
            CompleteFinished();
            lock (_gate)
            {
                _beganAt = null;
            }
        }
    }

    // The timer is left running after a batch, because setting it wakes a thread.
    private void SetTimer_NeedsLock()
    {
        if (_beganAt is not null && !_isTimerSet)
        {
            _timer ??= NodeTimer.Create(time, static batch => ((QueryBatch)batch!).Check(), this, isBrief: true);
            _timer.Change(CheckInterval, Timeout.InfiniteTimeSpan);
            _isTimerSet = true;
        }
    }

    private void Check()
    {
        IBatchedQuery[] delayed;
        lock (_gate)
        {
            _isTimerSet = false;
            if (_beganAt is not { } began || time.GetElapsedTime(began) < CheckInterval)
            {
                SetTimer_NeedsLock();
                return;
            }

            delayed = [.. _finished, .. _waiting];
            _finished.Clear();
            _waiting.Clear();
        }

        Array.ForEach(delayed, static query => query.PassOn());
    }

    private void PassOnWaiting()
    {
        while (Take(_waiting) is { } query)
        {
            query.PassOn();
        }
    }

    private void CompleteFinished()
    {
        while (Take(_finished) is { } query)
        {
            query.Complete();
        }
    }

    private IBatchedQuery? Take(Queue<IBatchedQuery> queries)
    {
        lock (_gate)
        {
            return queries.TryDequeue(out IBatchedQuery? query) ? query : null;
        }
    }
}
