using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>
/// Expires the leases of unresponsive lock owners. Runs on every member, but acts only on the leader.
/// </summary>
/// <remarks>
/// <para>
/// The time since an owner's last applied command is measured on this member's monotonic clock, so a jump of the wall
/// clock can't expire a lease. The owner measures the lease from the earlier time at which it sent that command, and
/// this watch waits longer than the lease (<see cref="TimeoutOf"/>). The owner therefore notices the expiry first, as
/// long as the clock rates differ by less than 5%.
/// </para>
/// <para>
/// The expire command specifies the log index of the owner's last known command, and has no effect if a later command
/// has been committed. A partitioned or paused member therefore can't expire a lease that was renewed.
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

    /// <summary>Runs until canceled, or until the group stops on this node.</summary>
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

                // Pause even without owners, because other primitives, such as maps, may write thousands of entries per
                // second, and each entry would wake the query.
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
            catch (ReadFailedException exception) when (exception.Reason == RejectReason.TimedOut)
            {
                // Nothing was written.
            }
            catch (RejectedException rejection)
                when (rejection.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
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
        foreach (ulong removedOwner in _silent.Keys.Except(owners.Select(static owner => owner.Owner)).ToArray())
        {
            _silent.Remove(removedOwner);
        }

        long now = time.GetTimestamp();
        foreach (LockLease owner in owners)
        {
            bool isKnown = _silent.TryGetValue(owner.Owner, out (ulong HeardAt, long Since) last);
            if (!isKnown || last.HeardAt != owner.HeardAt)
            {
                _silent[owner.Owner] = (owner.HeardAt, now);
            }
            else if (time.GetElapsedTime(last.Since, now) >= TimeoutOf(owner.Lease) && group.IsElected)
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
