using Graft.Consensus;

namespace Graft;

/// <summary>
/// <content>
/// Determines which groups a corrupt log contained, if the log no longer shows this (docs/internals/node.md, G7).
/// </content>
/// </summary>
internal sealed partial class NodeRuntime
{
    private static readonly TimeSpan SettlePause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Determines which groups a corrupt log may have contained, as soon as the default group has a leader, and records
    /// the result in the log. Until then, every group that starts here is presumed to have lost its entries. Completes
    /// immediately if no group can be missing.
    /// </summary>
    /// <param name="queryMembers">
    /// Queries members of the default group for the list of groups, and returns null if none responds. Used by a
    /// witness, which has no list of groups.
    /// </param>
    /// <param name="stopping">Cancels the operation.</param>
    internal async Task SettleGroupsAsync(
        Func<GroupActor, CancellationToken, Task<IReadOnlyCollection<GroupId>?>> queryMembers,
        CancellationToken stopping
    )
    {
        while (_log.Recovery.MayLackGroups && !Planted.MissingGroupsUnsettled)
        {
            if (
                Find(GroupRegistry.First) is { } first
                && await FindLostAsync(first, queryMembers, stopping) is { } lost
            )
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

    internal bool HostsNamedGroups =>
        Registry.All.Count > 0 || Array.Exists(AllGroups(), static group => GroupNames.IsAssigned(group.Id));

    /// <summary>Like <see cref="HostsNamedGroups"/>, but a newly elected leader catches up first.</summary>
    /// <remarks>No other leader waits, so members remain replaceable while a state machine is slow or halted.</remarks>
    internal async Task<bool> HasNamedGroupsAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (
            !HostsNamedGroups
            && Find(GroupRegistry.First) is { View: { Halted: null, IsWitness: false } } first
            && !await first.HasAppliedEarlierTermsAsync()
        )
        {
            await first.ReadAsync(ReadConsistency.Linearizable, query: null, timeout, cancellation);

            // The names are published through the actor's inbox, which serves requests in order.
            await first.DescribeAsync();
        }

        return HostsNamedGroups;
    }

    /// <summary>
    /// Returns the groups other than the default one that this node knows of, in order. Includes the groups that this
    /// node has no state machine for.
    /// </summary>
    internal GroupId[] ListKnownGroups() =>
        [
            .. AllGroups()
                .Where(static group => !group.View.Membership.Members.IsEmpty)
                .Select(static group => group.Id)
                .Union(_catalog.ListCreated(new LogIndex(ulong.MaxValue)))
                .Where(id => id != GroupRegistry.First && !_catalog.IsDeletionLogged(id) && !IsDeleted(id))
                .Order(),
        ];

    // Any group that the log contained was created before this process started, and so is visible to a linearizable
    // read.
    private async Task<IReadOnlyCollection<GroupId>?> FindLostAsync(
        GroupActor first,
        Func<GroupActor, CancellationToken, Task<IReadOnlyCollection<GroupId>?>> queryMembers,
        CancellationToken stopping
    )
    {
        try
        {
            return first.View.IsWitness
                ? await queryMembers(first, stopping)
                : _catalog.ListCreated(await ReadGroupsAsync(first, TimeSpan.Zero, stopping));
        }
        catch (GraftException)
        {
            return null;
        }
    }

    /// <summary>Waits until this node knows of every group that was created before the call.</summary>
    /// <returns>An upper bound on the index that was committed when this process started.</returns>
    internal static async Task<LogIndex> ReadGroupsAsync(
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
        var notLost = new List<(GroupActor Group, Membership? Members)>();
        lock (_creationGate)
        {
            foreach ((GroupId id, Membership? members) in _catalog.Settle(lost))
            {
                if (Find(id) is { } group)
                {
                    notLost.Add((group, members));
                }
            }
        }

        foreach ((GroupActor group, Membership? members) in notLost)
        {
            group.DisproveLoss();
            if (members?.Find(Identity.Node) is { IsVoter: true, IsWitness: false })
            {
                // The earlier attempt to bootstrap was rejected while the group was presumed to have lost its entries.
                group.Bootstrap(members, isFirst: false);
            }
        }

        // A write makes the log start a new segment, which clears the record of missing groups.
        _log.SettleGroups(lost);
        first.WriteRow();
    }
}
