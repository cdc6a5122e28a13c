using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>
/// Creates the groups that the application declares, each once a majority of the voters host it. Thread-safe.
/// </summary>
/// <remarks>
/// A group that is created earlier has no quorum. If the rollout then replaces its members, it never gets one.
/// </remarks>
internal sealed partial class DeclaredGroups(NodeRuntime runtime, Endpoint endpoint, NodeOptions options)
{
    private const int ConcurrentGroupsMax = 32;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    // Why the last attempt to create each group failed.
    private readonly SortedDictionary<GroupId, string> _delayed = [];

    /// <summary>Whether this node creates its <see cref="NodeOptions.Groups"/>, rather than only join them.</summary>
    /// <remarks>Among peers, no node is designated to create groups. Creating one is idempotent.</remarks>
    internal bool CreatesConfigured => options.IsFirstNode || options.Peers.Count > 0;

    /// <summary>Why readiness must wait, or null. It waits only for the first attempt to create each group.</summary>
    internal string? Pending =>
        ListMissing()
            .Where(id => Creates(id) && FindDelay(id) is null)
            .Select(static id => $"The node is creating {id}.")
            .FirstOrDefault();

    private IEnumerable<GroupId> All => options.Groups.Union(options.HostedGroups ?? []);

    /// <summary>Starts the groups locally, which is how other nodes see that this node hosts them.</summary>
    internal void Host() => Array.ForEach(options.HostedGroups ?? [], id => runtime.FindOrCreate(id));

    /// <summary>Adds the groups that don't exist yet to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals) =>
        Array.FindAll(ListMissing(), id => FindDelay(id) is not null) is [var first, ..] delayed
            ? ScalingRules.AwaitedGroups.Set(vitals, $"{MemberText.Groups(delayed)}: {FindDelay(first)?.TrimEnd('.')}")
            : vitals;

    /// <summary>Returns why a declared group must not be created yet, or null if it may be.</summary>
    internal async Task<string?> CheckHostsAsync(GroupId id, Membership members, CancellationToken cancellationToken)
    {
        // Without Peers or a host, the other nodes may have a state machine for a group that they don't declare.
        if (options is { Peers.Count: 0, HostedGroups: null } || !All.Contains(id) || !ListMissing().Contains(id))
        {
            return null;
        }

        bool?[] responses = await ContextTasks.WhenAllAsync(
            members
                .IncomingVoters.ToArray()
                .Select(async voter =>
                    voter == runtime.Identity.Node
                        ? true
                        : await endpoint.TryCheckHostsAsync(voter, id, cancellationToken)
                )
        );
        int hosts = responses.Count(static each => each is true);
        return hosts >= members.Quorum.Incoming.Size
            ? null
            : $"A majority of the voters must run a release that declares the group, but only {hosts} of "
                + $"{responses.Length} do.";
    }

    /// <summary>Retries until every declared group exists or turns out to have been deleted.</summary>
    internal async Task RunAsync(Func<GroupId, Task> create, CancellationToken stopping)
    {
        while (ListMissing() is { Length: > 0 } missing && runtime.Find(GraftNode.DefaultGroup) is { } first)
        {
            bool canCreate = first is { HasReplayed: true, View.Leader: not null };
            foreach (GroupId[] batch in canCreate ? missing.Chunk(ConcurrentGroupsMax) : [])
            {
                await ContextTasks.WhenAllAsync(batch.Select(id => TryCreateAsync(first, id, create, stopping)));
            }

            if (ListMissing().Length > 0)
            {
                await Task.Delay(canCreate ? NodeMaintenance.Interval : Pause, runtime.Clock.Time, stopping);
            }
        }

        foreach (GroupId id in All.Where(runtime.IsDeleted))
        {
            string reason = GroupRequests.DescribeDeleted(id);
            if (options.HostedGroups?.Contains(id) == true && options.Logger is { } logger)
            {
                Log.NoGroup(logger, id, reason);
            }
            else if (CreatesConfigured)
            {
                runtime.Events?.NotJoined(id, reason);
            }
        }
    }

    private async Task TryCreateAsync(
        GroupActor first,
        GroupId id,
        Func<GroupId, Task> create,
        CancellationToken stopping
    )
    {
        string? reason = Creates(id)
            ? await CheckHostsAsync(id, first.View.Membership, stopping)
            : "The node that bootstrapped the cluster must declare the group too.";
        try
        {
            if (reason is null)
            {
                await create(id);
                return;
            }
        }
        catch (GraftException failure)
        {
            reason = failure.Message;
        }

        if (FindDelay(id) is null && !runtime.IsDeleted(id) && options.Logger is { } logger)
        {
            Log.GroupLate(logger, id, reason);
        }

        lock (_delayed)
        {
            _delayed[id] = reason;
        }
    }

    private bool Creates(GroupId id) => CreatesConfigured || options.HostedGroups?.Contains(id) == true;

    // A witness doesn't know which groups exist, and leaves their creation to the other nodes.
    private GroupId[] ListMissing() =>
        All.Any() && runtime.Find(GraftNode.DefaultGroup) is { View: { IsWitness: false, Removed: null } }
            ?
            [
                .. All.Except([GraftNode.DefaultGroup, .. runtime.ListKnownGroups()])
                    .Where(id => runtime.Find(id) is not null && !runtime.IsDeleted(id)),
            ]
            : [];

    private string? FindDelay(GroupId id)
    {
        lock (_delayed)
        {
            return _delayed.GetValueOrDefault(id);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            1011,
            LogLevel.Warning,
            "The cluster has not yet created {Group}, for which this application has a state machine. "
                + "Retrying. {Reason}"
        )]
        internal static partial void GroupLate(ILogger logger, GroupId group, string reason);

        [LoggerMessage(
            1012,
            LogLevel.Error,
            "The cluster cannot create {Group}, for which this application has a state machine. {Reason}"
        )]
        internal static partial void NoGroup(ILogger logger, GroupId group, string reason);
    }
}
