using Graft.Consensus;

namespace Graft;

/// <summary>
/// Brings a starting node into its cluster: bootstraps the cluster, joins it, or checks that the node is still a
/// member.
/// </summary>
internal sealed class ClusterJoiner(
    NodeRuntime runtime,
    NodeAddresses addresses,
    GroupRequests requests,
    GroupJoins joins,
    RemovalSearch removals,
    NodeOptions options
)
{
    // An earlier start may have created the directory without completing the bootstrap (the process died, or the port
    // was in use). It is completed now.
    private readonly bool _isFounder = options.Found && runtime.MayBootstrap;

    /// <summary>How the node entered its cluster.</summary>
    internal NodeOrigin Origin { get; private set; }

    /// <summary>Bootstraps the default group, if this node is configured to. Call before the runtime starts.</summary>
    internal void Bootstrap()
    {
        if (_isFounder)
        {
            Origin = NodeOrigin.Founded;
            runtime.Bootstrap(GraftNode.DefaultGroup);
        }
    }

    /// <summary>Enters the cluster. The node must already be listening.</summary>
    /// <param name="own">The default group, or null if this application has no state machine for it.</param>
    /// <param name="isBorn">Whether the data directory was empty.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>The configured groups that the node is not yet a member of.</returns>
    internal async Task<GroupActor[]> RunAsync(GroupActor? own, bool isBorn, CancellationToken cancellation)
    {
        GroupActor[] missing = [];
        GroupId[] told = [.. options.Groups.Prepend(GraftNode.DefaultGroup).Distinct()];
        if (own is not null && _isFounder)
        {
            await addresses.AnnounceAsync(own, cancellation);
            await ContextTasks.WhenAllAsync(
                told.Where(static group => group != GraftNode.DefaultGroup)
                    .Select(group => requests.CreateAtBootstrapAsync(group, own, cancellation))
            );
        }
        else if (own is not null && (options.Join.Count > 0 || options.Found))
        {
            bool isJoining = options.Join.Count > 0 && (isBorn || own.View.Membership.Members.IsEmpty);
            Origin = isJoining ? NodeOrigin.Joined : NodeOrigin.Known;
            missing =
            [
                .. told.Select(FindConfigured)
                    .OfType<GroupActor>()
                    .Where(static group => group.View.Membership.Members.IsEmpty),
            ];
            if (isJoining)
            {
                await joins.JoinAsync(missing.Where(group => group == own), cancellation);
                await joins.JoinAsync(missing.Where(group => group != own), cancellation);
                missing = [];
            }
        }

        if (Origin == NodeOrigin.Known && HasOthers(own) && await removals.IsRemovedAsync(own!, cancellation))
        {
            Origin = NodeOrigin.Removed;
        }

        return missing;
    }

    // The node's own log may already contain the configuration that excludes it, if that was still replicated to it.
    private bool HasOthers(GroupActor? own) =>
        own?.View.Membership is { } members
        && members.Members.Length > (members.Contains(runtime.Identity.Node) ? 1 : 0);

    // Returns null if the cluster has since deleted the group, because the options may list it indefinitely.
    private GroupActor? FindConfigured(GroupId group) =>
        runtime.FindOrCreate(group)
        ?? (
            runtime.IsDeleted(group)
                ? null
                : throw new InvalidOperationException(
                    $"{group} is named in Groups and has no state machine on this node."
                )
        );
}
