using Graft.Consensus;

namespace Graft;

/// <summary>
/// The clock by which sessions expire. The clock advances only while there is a leader, continuing from the value in
/// the last log entry, and stands still while the leader's queue is stalled.
/// </summary>
internal sealed class SessionClock(NodeClock clock)
{
    // The clock's value at the last entry applied here, and when that entry was applied.
    private long _applied;
    private Instant _appliedAt;

    private Instant _leadingSince;
    private long _atElection;

    /// <summary>The clock's value in the applied state, from which the next leader would continue.</summary>
    internal long Applied => _applied;

    /// <summary>Records the clock's value in the applied state.</summary>
    internal void Reach(long applied)
    {
        if (applied > _applied)
        {
            (_applied, _appliedAt) = (applied, clock.Now);
        }
    }

    internal void BeginLeading(Instant now) => (_leadingSince, _atElection) = (now, _applied);

    /// <summary>Returns the session time that a leader writes into new entries.</summary>
    internal long NowLeading(Instant now)
    {
        // A leader may be elected before replaying the log. Once the applied state shows a later session time, continue
        // from that time.
        long since = (now - _leadingSince).Ticks;
        _atElection = Math.Max(_atElection, _applied - since);
        return _atElection + since;
    }

    /// <summary>Discards the time by which a leader's clock has passed a limit.</summary>
    /// <returns>Whether the clock has reached the limit.</returns>
    internal bool HoldAt(long limit, Instant now)
    {
        long excess = NowLeading(now) - limit;
        _atElection -= Math.Max(0, excess);
        return excess >= 0;
    }

    /// <summary>Returns a non-leader's estimate of the session time.</summary>
    internal long NowFollowing(Instant now) => _applied + (now - _appliedAt).Ticks;
}
