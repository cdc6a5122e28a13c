using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>
/// Ends the lease of a process that isn't heard of any more. Runs on every member, and has its say where that leads.
/// </summary>
/// <remarks>
/// <para>
/// It measures on the member's monotonic clock how long the state has known of nothing newer from an owner. So a wall
/// clock that jumps ends no lease. A holder counts its lease from when it sent what the state heard, which is earlier,
/// and this watch waits longer by <see cref="PatienceOf"/>: the holder knows first, as long as the clocks' rates differ
/// by less than 5 %.
/// </para>
/// <para>
/// What it proposes names the last entry that it knows of the owner. If a later one has been committed meanwhile,
/// nothing ends. So a member that was cut off or paused does no harm.
/// </para>
/// </remarks>
internal sealed class LeaseWatch(GraftGroup group, TimeProvider time)
{
    private static readonly TimeSpan QuietWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan IdlePause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, (ulong HeardAt, long Since)> _silent = [];

    /// <summary>How long an owner has to be silent for its lease to be ended.</summary>
    internal static TimeSpan PatienceOf(TimeSpan lease) => lease + (lease / 20);

    /// <summary>Watches until it's cancelled or the group has ended on this node.</summary>
    internal async Task RunAsync(CancellationToken ended)
    {
        LogIndex seen = LogIndex.Zero;
        while (!ended.IsCancellationRequested)
        {
            try
            {
                // Nobody uses locks: the next command may be the first.
                ReadConsistency next = _silent.Count == 0 ? ReadConsistency.AtLeast(seen.Next) : ReadConsistency.Local;
                QueryResult result = await group.QueryAsync(LockQuestions.AskOwners(), next, QuietWait, ended);
                seen = result.Applied;
                List<LockLease> owners = LockQuestions.ReadOwners(result.Answer.Span);
                await LookAsync(owners, ended);

                // While nobody has locks, other blocks may write thousands of entries a second.
                await Task.Delay(
                    owners.Count > 0 ? owners.Min(static owner => owner.Lease) / 20 : IdlePause, time, ended);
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

    private async Task LookAsync(List<LockLease> owners, CancellationToken ended)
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
            else if (time.GetElapsedTime(last.Since, now) >= PatienceOf(owner.Lease) && group.IsLeader)
            {
                var expire = new LockCommand
                {
                    Operation = LockOperation.Expire, Owner = owner.Owner, Heard = owner.HeardAt,
                };
                await group.WriteAsync(expire.Encode(), new WriteOptions { IsLocalOnly = true }, ended);
            }
        }
    }
}
