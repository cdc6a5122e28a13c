using Graft.Consensus;

namespace Graft;

/// <summary>
/// Holds back new writes of the <see cref="EffectsPipeline"/> while many clients are writing, so that the writes are
/// executed and replicated together.
/// </summary>
/// <remarks>
/// Clients receive their results together, but their next requests arrive one by one. Each request would start a turn
/// and wake the executor, and the first few would form a batch of their own. We wait for only half of the clients, so
/// that one half is executed while the other half is being committed. Writes are held only while earlier writes are in
/// flight, so a write that arrives at an idle pipeline is never delayed.
/// </remarks>
internal sealed class BatchLinger(GroupInbox inbox)
{
    private const int WritersMin = 16;
    private const int HeldWritesMax = 64;

    private static readonly TimeSpan HoldTimeMax = TimeSpan.FromMilliseconds(8);
    private static readonly TimeSpan ExecutionTimeMax = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan PeakLifetime = TimeSpan.FromMilliseconds(100);

    // The recent peak of concurrent writes, which estimates the number of clients.
    private int _writers;
    private Instant _peakExpiresAt;
    private bool _isBlocked;

    /// <summary>The time at which the held writes are released, or Never if no writes are held.</summary>
    internal Instant EndsAt { get; private set; } = Instant.Never;

    internal bool IsHolding => EndsAt != Instant.Never;

    /// <summary>Until this time, finished executions wait for the other writes that were released with them.</summary>
    internal Instant CollectsAt { get; private set; }

    /// <summary>Decides whether the waiting writes are held. Call in every turn, before dispatching.</summary>
    /// <param name="waiting">The number of writes that have not been dispatched.</param>
    /// <param name="inFlight">The number of writes that have been dispatched and are not applied yet.</param>
    /// <param name="isExecuting">Whether the executor is busy.</param>
    /// <param name="now">The current time.</param>
    internal void Update(int waiting, int inFlight, bool isExecuting, Instant now)
    {
        bool isOverdue = now >= EndsAt;
        if (waiting + inFlight >= _writers || now >= _peakExpiresAt || isOverdue)
        {
            (_writers, _peakExpiresAt) = (waiting + inFlight, now + PeakLifetime);
        }

        bool applies = waiting > 0 && _writers >= WritersMin && !_isBlocked;
        int missing = Math.Min(_writers / 2, HeldWritesMax) - waiting;
        if (applies && missing > 0 && inFlight > 0 && !isOverdue)
        {
            EndsAt = Instant.Earlier(EndsAt, now + HoldTimeMax);
            inbox.ScheduleAfterWrites(missing);
            return;
        }

        Release();

        // Extending the time for a busy executor could defer its results forever.
        if (applies && waiting > 1 && !isExecuting)
        {
            CollectsAt = now + ExecutionTimeMax;
        }
    }

    /// <summary>
    /// Records whether a write that was released could not be dispatched. That write is not held a second time.
    /// </summary>
    internal void SetBlocked(bool isBlocked) => _isBlocked = isBlocked;

    /// <summary>Stops holding writes.</summary>
    internal void Release()
    {
        if (IsHolding)
        {
            EndsAt = Instant.Never;
            inbox.ScheduleAfterWrites(int.MaxValue);
        }
    }
}
