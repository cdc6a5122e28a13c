using Graft.Consensus;

namespace Graft;

/// <summary>
/// Brings a starting node into the cluster: bootstraps the cluster, joins an existing one, or checks that the node is
/// still a member.
/// </summary>
internal sealed class ClusterJoiner(
    NodeRuntime runtime,
    NodeAddresses addresses,
    GroupRequests requests,
    GroupJoins joins,
    RemovalSearch removals,
    NodeMaintenance maintenance,
    NodeOptions options
)
{
    // The first write waits for an election, which may take longer than the application allows for its own calls.
    private static readonly TimeSpan WriteTimeoutMin = TimeSpan.FromSeconds(10);

    // Whether this start bootstraps the cluster. Also true if an earlier start created the directory without completing
    // the bootstrap (the process died, or the port was in use), so that this start completes the bootstrap.
    private readonly bool _isBootstrapping = options.Found && runtime.MayBootstrap;

    /// <summary>How the node entered the cluster.</summary>
    internal NodeOrigin Origin { get; private set; }

    /// <summary>Bootstraps the default group, if this node is configured to. Call before the runtime starts.</summary>
    internal void Bootstrap()
    {
        if (_isBootstrapping)
        {
            Origin = NodeOrigin.Founded;
            runtime.Bootstrap(GraftNode.DefaultGroup);
        }
    }

    /// <summary>Enters the cluster. The node must already be listening.</summary>
    /// <param name="own">The default group, or null if this application has no state machine for that group.</param>
    /// <param name="isNewNode">Whether the data directory was empty.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>The configured groups that the node is not yet a member of.</returns>
    internal async Task<GroupActor[]> RunAsync(GroupActor? own, bool isNewNode, CancellationToken cancellation)
    {
        GroupActor[] missing = [];
        GroupId[] configured = [.. options.Groups.Prepend(GraftNode.DefaultGroup).Distinct()];
        if (own is not null && _isBootstrapping)
        {
            // These writes wait only for the local disk, and a full disk rejects them at once.
            TimeSpan timeout = WaitTime.Clamp(
                new[] { WriteTimeoutMin, options.DefaultTimeout, options.JoinTimeout }.Max()
            );
            await addresses.AnnounceAsync(own, timeout, cancellation);
            await ContextTasks.WhenAllAsync(
                configured
                    .Where(static group => group != GraftNode.DefaultGroup)
                    .Select(group => requests.CreateAtBootstrapAsync(group, own, timeout, cancellation))
            );
        }
        else if (own is not null && (options.HasSeeds || options.IsFirstNode))
        {
            bool isJoining = options.HasSeeds && (isNewNode || own.View.Membership.Members.IsEmpty);
            Origin = isJoining ? NodeOrigin.Joined : NodeOrigin.Known;
            missing =
            [
                .. configured
                    .Select(FindConfigured)
                    .OfType<GroupActor>()
                    .Where(static group => group.View.Membership.Members.IsEmpty),
            ];
            if (isJoining)
            {
                await joins.JoinAsync(missing.Where(group => group == own), cancellation);
                GroupActor[] others = await SelectRequiredAsync(own, [.. missing.Except([own])], cancellation);
                await joins.JoinAsync(others, cancellation);
                await joins.FinishAsync([own, .. others], cancellation);
                await maintenance.Startup.WaitForLastStepsAsync(cancellation);
                missing = [.. missing.Except([own, .. others])];
            }
        }

        if (Origin == NodeOrigin.Known && HasOthers(own) && await removals.IsRemovedAsync(own!, cancellation))
        {
            Origin = NodeOrigin.Removed;
        }

        if (
            own?.View.Membership.Find(runtime.Identity.Node) is { IsWitness: var isWitness }
            && isWitness != (options.JoinAs == MemberKind.Witness)
        )
        {
            runtime.Events?.Noted(
                own.Id,
                $"This node {(isWitness ? "is a witness and stores no data" : "stores data and is not a witness")}, "
                    + "although it is configured otherwise. To change its role, remove the member, and start the node "
                    + "with an empty data directory."
            );
        }

        return missing;
    }

    // The start can't wait for a group that works on no node, or for a newly declared group, which peers create only
    // once enough of them are running.
    private async Task<GroupActor[]> SelectRequiredAsync(
        GroupActor own,
        GroupActor[] configured,
        CancellationToken cancellation
    )
    {
        if (options.Peers.Count > 0 && configured.Length > 0)
        {
            IReadOnlyCollection<GroupId> existing = await maintenance.QueryGroupsAsync(own, cancellation)
                ?? runtime.ListKnownGroups();
            configured = Array.FindAll(configured, group => existing.Contains(group.Id));
        }

        bool[] areOut = await ContextTasks.WhenAllAsync(
            configured.Select(group => maintenance.Startup.Groups.IsOutOfServiceAsync(group.Id, cancellation))
        );
        return [.. configured.Where((_, i) => !areOut[i])];
    }

    // This node may be missing from the membership: the configuration that removes the node may have reached the local
    // log.
    private bool HasOthers(GroupActor? own) =>
        own?.View.Membership is { } members
        && members.Members.Length > (members.Contains(runtime.Identity.Node) ? 1 : 0);

    // Returns null instead of throwing if the cluster has deleted the group, because the options may still list deleted
    // groups.
    private GroupActor? FindConfigured(GroupId group) =>
        runtime.FindOrCreate(group)
        ?? (
            runtime.IsDeleted(group)
                ? null
                : throw new InvalidOperationException(
                    $"{group} is listed in the Groups option, but has no state machine on this node."
                )
        );
}
