using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>
/// Expires the leases of unresponsive lock owners. It runs on every member, but acts only on the leader.
/// </summary>
/// <remarks>
/// <para>
/// It measures on the member's monotonic clock how long the state has recorded no contact from an owner, so a jump of
/// the wall clock expires no lease. The holder measures its lease from the earlier time at which it sent that command,
/// and this watch waits longer (<see cref="TimeoutOf"/>). The holder therefore notices first, as long as the clock
/// rates differ by less than 5%.
/// </para>
/// <para>
/// The expire command names the owner's last known entry, and has no effect if a later one has been committed. So a
/// partitioned or paused member can do no harm.
/// </para>
/// </remarks>
internal sealed class LeaseWatch(GraftGroup group, TimeProvider time)
{
    private static readonly TimeSpan QuietWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan IdlePause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, (ulong HeardAt, long Since)> _silent = [];

    /// <summary>Returns how long an owner must be silent before its lease is expired.</summary>
    internal static TimeSpan TimeoutOf(TimeSpan lease) => lease + (lease / 20);

    /// <summary>Runs until it is cancelled or the group stops on this node.</summary>
    internal async Task RunAsync(CancellationToken ended)
    {
        LogIndex seen = LogIndex.Zero;
        while (!ended.IsCancellationRequested)
        {
            try
            {
                // With no owners, wait for the next entry instead of polling.
                ReadConsistency next = _silent.Count == 0 ? ReadConsistency.AtLeast(seen.Next) : ReadConsistency.Local;
                QueryResult result = await group.QueryAsync(LockQueries.OwnersQuery(), next, QuietWait, ended);
                seen = result.Applied;
                List<LockLease> owners = LockQueries.ReadOwners(result.Answer.Span);
                await ExpireAsync(owners, ended);

                // Pause even without owners, because other primitives may write thousands of entries per second.
                await Task.Delay(
                    owners.Count > 0 ? owners.Min(static owner => owner.Lease) / 20 : IdlePause,
                    time,
                    ended
                );
            }
            catch (OperationCanceledException) when (ended.IsCancellationRequested)
            {
                return;
            }
            catch (ReadFailedException quiet) when (quiet.Reason == RejectReason.TimedOut)
            {
                // Nothing was written.
            }
            catch (RejectedException over) when (over.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
            {
                return;
            }
            catch (Exception failure) when (failure is GraftException or OperationCanceledException)
            {
                await time.PauseAsync(RetryPause, ended);
            }
        }
    }

    private async Task ExpireAsync(List<LockLease> owners, CancellationToken ended)
    {
        foreach (ulong gone in _silent.Keys.Except(owners.Select(static owner => owner.Owner)).ToArray())
        {
            _silent.Remove(gone);
        }

        long now = time.GetTimestamp();
        foreach (LockLease owner in owners)
        {
            bool isKnown = _silent.TryGetValue(owner.Owner, out (ulong HeardAt, long Since) last);
            if (!isKnown || last.HeardAt != owner.HeardAt)
            {
                _silent[owner.Owner] = (owner.HeardAt, now);
            }
            else if (time.GetElapsedTime(last.Since, now) >= TimeoutOf(owner.Lease) && group.IsLeader)
            {
                var expire = new LockCommand
                {
                    Operation = LockOperation.Expire,
                    Owner = owner.Owner,
                    Heard = owner.HeardAt,
                };
                await group.WriteAsync(expire.Encode(), new WriteOptions { IsLocalOnly = true }, ended);
            }
        }
    }
}
