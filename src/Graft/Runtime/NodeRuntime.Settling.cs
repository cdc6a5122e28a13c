using Graft.Consensus;

namespace Graft;

/// <summary>
/// <content>Determines which groups a corrupt log contained, if the log itself cannot tell (docs/internals/node.md,
/// G7).</content>
/// </summary>
internal sealed partial class NodeRuntime
{
    private static readonly TimeSpan SettlePause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Determines which groups a corrupt log may have contained, as soon as the default group has a leader, and records
    /// that in the log. Until then, every group that starts here is presumed lost. Completes immediately if no group
    /// can be missing.
    /// </summary>
    /// <param name="ask">
    /// Queries members of the default group for the list of groups, and returns null if none responds. Used by a
    /// witness, whose state doesn't list them.
    /// </param>
    /// <param name="stopping">Cancels the operation.</param>
    internal async Task SettleGroupsAsync(
        Func<GroupActor, CancellationToken, Task<IReadOnlyCollection<GroupId>?>> ask,
        CancellationToken stopping
    )
    {
        while (_log.Recovery.MayLackGroups && !Planted.MissingGroupsUnsettled)
        {
            if (Find(GroupRegistry.First) is { } first && await FindLostAsync(first, ask, stopping) is { } lost)
            {
                SettleGroups(first, lost);
                return;
            }

            await Task.Delay(SettlePause, Clock.Time, stopping);
        }
    }

    /// <summary>
    /// Returns the cluster's groups other than the default one, including every group created before this call.
    /// </summary>
    /// <exception cref="ReadFailedException">The default group has no leader.</exception>
    internal async Task<IReadOnlyCollection<GroupId>> ListGroupsAsync(
        GroupActor first,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        await ReadGroupsAsync(first, timeout, cancellation);
        return _catalog.ListCreated(new LogIndex(ulong.MaxValue));
    }

    // Any group that the log contained was created before this process started, so a linearizable read sees it.
    private async Task<IReadOnlyCollection<GroupId>?> FindLostAsync(
        GroupActor first,
        Func<GroupActor, CancellationToken, Task<IReadOnlyCollection<GroupId>?>> ask,
        CancellationToken stopping
    )
    {
        try
        {
            return first.View.IsWitness
                ? await ask(first, stopping)
                : _catalog.ListCreated(await ReadGroupsAsync(first, TimeSpan.Zero, stopping));
        }
        catch (GraftException)
        {
            return null;
        }
    }

    // Returns an upper bound on the index that was committed when this process started.
    private static async Task<LogIndex> ReadGroupsAsync(
        GroupActor first,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        await first.ReadAsync(ReadConsistency.Linearizable, query: null, timeout, cancellation);
        return await first.WaitForGroupsAsync();
    }

    private void SettleGroups(GroupActor first, IReadOnlyCollection<GroupId> lost)
    {
        var young = new List<(GroupActor Group, Membership? Members)>();
        lock (_creationGate)
        {
            foreach ((GroupId id, Membership? members) in _catalog.Settle(lost))
            {
                if (Find(id) is { } group)
                {
                    young.Add((group, members));
                }
            }
        }

        foreach ((GroupActor group, Membership? members) in young)
        {
            group.DisproveLoss();
            if (members?.Find(Identity.Node) is { IsVoter: true, IsWitness: false })
            {
                // The group's earlier bootstrap was refused while it was presumed lost.
                group.Bootstrap(members, isFirst: false);
            }
        }

        // After a write, the log starts its next segment, which clears its record of missing groups.
        _log.SettleGroups(lost);
        first.WriteRow();
    }
}
