using Graft.Consensus;

namespace Graft;

/// <summary>The leader's lease and read index, with which any thread can confirm a read without a turn.</summary>
internal sealed class PublishedLease
{
    private readonly Lock _gate = new();
    private (Instant End, LogIndex Index, TimeSpan Limit) _lease = (Instant.DistantPast, default, default);
    private bool _wasUsed;

    /// <summary>
    /// Publishes the core's lease. Call this before the core's output leaves the turn, because a message may reveal a
    /// commit, or let another node win an election.
    /// </summary>
    internal void Publish(RaftCore core)
    {
        if (Planted.PublishedLeaseOutlivesTransfer && core.MayBeDeposedByTransfer)
        {
            return;
        }

        lock (_gate)
        {
            _lease = core.Lease;
        }
    }

    /// <summary>Returns the index that a read must see, or null without a lease. Thread-safe.</summary>
    /// <param name="now">A time at which the read had begun.</param>
    /// <param name="shortestTimeout">The peers' shortest election timeout, which may just have fallen.</param>
    internal LogIndex? FindReadIndex(Instant now, TimeSpan shortestTimeout)
    {
        lock (_gate)
        {
            bool holds = now < _lease.End && _lease.Limit <= shortestTimeout;
            _wasUsed |= holds;
            return holds ? _lease.Index : null;
        }
    }

    /// <summary>Returns whether a read has used the lease since the last call.</summary>
    internal bool TakeUsed() => Interlocked.Exchange(ref _wasUsed, false);
}
