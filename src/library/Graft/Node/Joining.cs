using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Joins a new node to the cluster through any member that responds.</summary>
internal sealed partial class Joining(
    Endpoint endpoint,
    INetwork network,
    CallConnectionOptions caller,
    NodeOptions options,
    NodeId self,
    NodeClock clock
)
{
    // A small group is joined within a few round trips, so the first checks of the local state follow quickly.
    private const int QuickChecks = 10;

    private static readonly TimeSpan QuickPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SeedRetryDelay = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<NodeId, NodeAddress> _known = [];
    private string _refusal = "";

    // Whether the leader rejected the membership change in the last attempt.
    private bool _isRejected;

    /// <summary>The delay between two attempts.</summary>
    internal required TimeSpan Pause { private get; init; }

    internal required Predecessors Predecessors { private get; init; }

    /// <summary>Called when a seed node refuses this node's handshake.</summary>
    internal Action<HelloRefusal>? OnHandshakeRefused { private get; init; }

    /// <summary>
    /// Asks the seed nodes for their cluster ID, retrying until one responds, because nodes that are started together
    /// come up in any order.
    /// </summary>
    /// <param name="options">The seed addresses and the timeout.</param>
    /// <param name="seams">The network and the clock.</param>
    /// <param name="cancellation">Cancels the search.</param>
    /// <exception cref="HelloRefusedException">A node refused the handshake permanently.</exception>
    /// <exception cref="IOException">
    /// No node responded in time. The message lists the error for each address.
    /// </exception>
    internal static async Task<ClusterId> FindClusterAsync(
        NodeOptions options,
        NodeSeams seams,
        CancellationToken cancellation
    )
    {
        var clock = new NodeClock(seams.Time);
        Instant deadline = clock.Now + options.JoinTimeout;
        string lastLogged = "";
        await using var responder = new ProbeResponder(options, seams);
        while (true)
        {
            List<string> errors = [];
            foreach (NodeAddress address in options.Join)
            {
                try
                {
                    await using CallConnection connection = await CallConnection.OpenAsync(
                        new CallConnectionOptions { Credential = seams.Guard?.Credential },
                        seams.Network,
                        address,
                        seams.Time,
                        cancellation
                    );
                    return connection.Server.Cluster;
                }
                catch (IOException failure) when (failure is not HelloRefusedException { Refusal.IsPassing: false })
                {
                    errors.Add($"{address}: {failure.Message}");
                    if (failure is HelloRefusedException { Refusal.Text: WaitingCall.Refusal })
                    {
                        await responder.EnsureStartedAsync(cancellation);
                    }
                }
            }

            string all = string.Join(" ", errors);
            if (clock.Now >= deadline)
            {
                throw new IOException(
                    $"No node of the cluster to join responded within {options.JoinTimeout.TotalSeconds:0.#} s. {all}"
                );
            }

            // Don't log the same errors repeatedly.
            if (options.Logger is { } logger && all != lastLogged)
            {
                Log.Unanswered(logger, all);
                lastLogged = all;
            }

            await Task.Delay(SeedRetryDelay, seams.Time, cancellation);
        }
    }

    /// <summary>Adds a node to contact in addition to the seeds in the options.</summary>
    internal void Know(NodeId node, NodeAddress address) => _known[node] = address;

    /// <summary>Called if the cluster has deleted the group to join.</summary>
    internal Action<GroupId>? Deleted { get; init; }

    /// <summary>
    /// Announces this node's address, adds the node to the group, and waits until the node has received the log.
    /// </summary>
    /// <param name="group">The local group, which is still empty.</param>
    /// <param name="roster">The group's membership client.</param>
    /// <param name="address">This node's address.</param>
    /// <param name="learned">Receives the addresses of other nodes.</param>
    /// <param name="cancellation">Cancels the join.</param>
    /// <exception cref="IOException">
    /// The join timed out or can no longer succeed. The message describes the progress made. A node that had already
    /// become a member can be removed again.
    /// </exception>
    internal async Task RunAsync(
        GroupActor group,
        Roster roster,
        NodeAddress address,
        Action<NodeId, NodeAddress> learned,
        CancellationToken cancellation
    )
    {
        Instant deadline = clock.Now + options.JoinTimeout;
        string progress = "No node has responded yet.";
        for (bool isAdded = false; !isAdded && !IsMember(group.View); )
        {
            ThrowIfOver(group, deadline, progress, cancellation);
            KnowMembersOf(group.View);
            (isAdded, progress) = await TryAddAsync(group, address, learned, cancellation);
            await Task.Delay(isAdded ? TimeSpan.Zero : Pause, clock.Time, cancellation);
        }

        await WaitAsync(group, roster, () => Task.FromResult(IsMember(group.View)), deadline, cancellation);
    }

    /// <summary>Reports the progress of a node that is a member of the group, until a condition holds.</summary>
    /// <exception cref="IOException">The join timed out or can no longer succeed.</exception>
    internal async Task FinishAsync(
        GroupActor group,
        Roster roster,
        Func<Task<bool>> isDone,
        CancellationToken cancellation
    )
    {
        Instant deadline = clock.Now + options.JoinTimeout;
        await WaitAsync(group, roster, isDone, deadline, cancellation);
        if (group.View is { Leader: not null } view && !view.Membership.IsVoter(self))
        {
            // The caller may promote the node next, which the leader allows only once it has seen it catch up.
            await FollowAsync(
                roster,
                step => Task.FromResult(step.Phase == CatchUpPhase.CaughtUp || group.View.Halted is not null),
                deadline,
                cancellation
            );
        }
        else if (options.JoinProgress is not null)
        {
            // Progress displays wait for the final step.
            await FollowAsync(roster, _ => isDone(), clock.Now, cancellation);
        }
    }

    private async Task WaitAsync(
        GroupActor group,
        Roster roster,
        Func<Task<bool>> isDone,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        string progress = "The node is a member and is catching up.";
        for (int checks = 0; !await isDone(); checks++)
        {
            ThrowIfOver(group, deadline, progress, cancellation);
            await Task.Delay(checks <= QuickChecks ? QuickPause : Pause, clock.Time, cancellation);
            if (checks >= QuickChecks && group.View.Leader is not null)
            {
                progress = await FollowAsync(roster, _ => isDone(), deadline, cancellation);
            }
        }
    }

    private void ThrowIfOver(GroupActor group, Instant deadline, string progress, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (group.IsStopped || group.WhyRemoved is not null)
        {
            throw new IOException(
                $"{self} cannot join {group.Id}. "
                    + (group.WhyRemoved is { } removed ? removed.Message : "The group has stopped on this node.")
            );
        }

        if (clock.Now >= deadline)
        {
            string message =
                $"{self} failed to join {group.Id} within {options.JoinTimeout.TotalSeconds:0} s. {progress}";
            if (endpoint.HasRefusedOlderPeer)
            {
                message += $" A member runs a release before {OldestRelease.Name}. You must {OldestRelease.Advice}.";
            }

            throw _isRejected ? new JoinRejectedException(message) : new IOException(message);
        }
    }

    // The current members contact a member that has lost its log, so use their addresses too. All of the configured
    // seed nodes may have been removed.
    private void KnowMembersOf(GroupView view)
    {
        foreach (NodeId node in view.Membership.Members.ToArray().Select(static member => member.Id))
        {
            KnowIfReachable(node);
        }

        if (view.Leader is { } leader)
        {
            KnowIfReachable(leader);
        }
    }

    private void KnowIfReachable(NodeId node)
    {
        if (node != self && endpoint.FindAddress?.Invoke(node) is { } address)
        {
            Know(node, address);
        }
    }

    // Returns the progress message to use if the join times out. A slow node keeps waiting, because catching up may
    // still succeed.
    private async Task<string> FollowAsync(
        Roster roster,
        Func<CatchUpProgress, Task<bool>> isDone,
        Instant deadline,
        CancellationToken cancellation
    )
    {
        string progress = "The node is a member and is catching up.";
        try
        {
            await foreach (CatchUpProgress step in roster.FollowAsync(self, cancellation))
            {
                options.JoinProgress?.Report(step);
                progress = step.ToString();
                if (clock.Now >= deadline || await isDone(step))
                {
                    break;
                }
            }
        }
        catch (RejectedException rejection)
        {
            progress = rejection.Message;
        }

        return progress;
    }

    private bool IsMember(GroupView view) =>
        view.Membership.Find(self) is { } own && (own.IsVoter || view.IsMembershipCommitted);

    private async Task<(bool IsAdded, string Progress)> TryAddAsync(
        GroupActor local,
        NodeAddress address,
        Action<NodeId, NodeAddress> learned,
        CancellationToken cancellation
    )
    {
        _isRejected = false;
        GroupId group = local.Id;
        (GroupInfo? info, string progress) = await DescribeAsync(group, learned, cancellation);
        if (info is null)
        {
            return (false, progress);
        }

        if (info.Membership.Contains(self))
        {
            // An uncommitted configuration may be replaced by one without this node, which must then ask again.
            return (
                !info.IsChanging || Planted.JoinedUncommitted,
                info.IsChanging ? "The node is being added as a member." : "The node is a member and is catching up."
            );
        }

        // The node would halt, and as a voter would then reduce the group's fault tolerance.
        if (info.ActiveVersion > local.SupportedVersion && options.JoinAs != MemberKind.Witness)
        {
            throw new IOException(
                $"{self} cannot join {group}: the group has activated state machine version {info.ActiveVersion}, but "
                    + $"the application on this node supports only versions up to {local.SupportedVersion}. Upgrade "
                    + "the application and start the node again."
            );
        }

        // The leader's address may be unknown, because the bootstrapping node may have announced the address in only
        // one group.
        if (info.Leader is not { } leader || !IsReachable(leader))
        {
            return (false, $"{group} has no leader, or the leader's address is unknown.");
        }

        (MembershipChange? change, progress) = await PlanAsync(group, leader, cancellation);
        if (change is null)
        {
            return (false, progress);
        }

        byte[] add = new MembersRequest(change, info.MembershipIndex) { Addresses = [(self, address)] }.Encode();
        try
        {
            CallReply reply = await endpoint.CallAsync(
                leader,
                CallMethod.ChangeMembers,
                group,
                add,
                CallTimeout,
                hops: 0,
                cancellation
            );
            if (reply.Status != ReplyStatus.Done)
            {
                return FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
                    ? (false, Refused(group, failure))
                    : (false, $"{leader} rejected the request (status {reply.Status:x}).");
            }
        }
        catch (CallException exception)
        {
            return (Planted.JoinedUncommitted, exception.Message);
        }

        return (true, "The node is a member and is catching up.");
    }

    // Returns the change that adds this node, or the reason to wait.
    private async Task<(MembershipChange? Change, string Progress)> PlanAsync(
        GroupId group,
        NodeId leader,
        CancellationToken cancellation
    )
    {
        NodeAddress[] listed = await new PeerDiscovery(options, network).ListAsync(cancellation);

        // A node that is still applying its log may lack the address of a predecessor.
        if (
            await endpoint.TryDescribeAsync(leader, group, cancellation) is not { } info
            || info.Applied < info.MembershipIndex
        )
        {
            return (null, $"{leader}, the leader of {group}, doesn't respond or has not applied the membership yet.");
        }

        try
        {
            Predecessors.Detect(group, info, listed);
            MembershipChange? change = (options.JoinAs, Predecessors.AreIn(info.Membership)) switch
            {
                (MemberKind.Voter, false) => MembershipChange.None.Add(self),
                (MemberKind.Witness, false) => MembershipChange.None.AddWitness(self),
                (MemberKind.Witness, true) => await endpoint.TryListAsync(leader, group, cancellation) is { } view
                    ? Predecessors.NextChange(group, view, isFit: false, mayAddVote: false)
                    : null,
                _ => MembershipChange.None.AddLearner(self),
            };
            return (change, "The member that this node replaces may still be running.");
        }
        catch (DiskException failure)
        {
            return (null, failure.Message);
        }
    }

    // Logs rejections that persist until the membership or the set of reachable members changes. Otherwise the join
    // would appear to hang for no reason.
    private string Refused(GroupId group, in FailureReply failure)
    {
        _isRejected = failure.Members is not null;
        bool isLasting =
            failure.Members?.Refusal
            is MembershipRefusal.TooManyWitnesses
                or MembershipRefusal.TooManyMembers
                or MembershipRefusal.QuorumUnreachable;
        if (isLasting && _refusal != failure.Text && options.Logger is { } logger)
        {
            _refusal = failure.Text;
            Log.NotAdded(logger, self, group, failure.Text);
        }

        return failure.Text;
    }

    /// <summary>Asks any responding node of the cluster for the group's leader and the members' addresses.</summary>
    internal async Task<(GroupInfo? Info, string Progress)> DescribeAsync(
        GroupId group,
        Action<NodeId, NodeAddress> learned,
        CancellationToken cancellation
    )
    {
        string progress = "No node has responded yet.";
        GroupInfo? found = null;
        NodeAddress[] peers = await new PeerDiscovery(options, network).FindOthersAsync(cancellation);
        foreach (NodeAddress address in (NodeAddress[])[.. options.Join.Union(peers), .. _known.Values])
        {
            try
            {
                await using CallConnection connection = await CallConnection.OpenAsync(
                    caller,
                    network,
                    address,
                    clock.Time,
                    cancellation
                );
                Learn(connection.Server.Node, connection.Server.Advertised ?? address, learned);
                CallReply reply = await connection.CallAsync(
                    CallMethod.Describe,
                    group,
                    default,
                    CallTimeout,
                    cancellation
                );
                if (reply.Status == ReplyStatus.Done && GroupInfo.TryRead(reply.Body.Span) is { } info)
                {
                    foreach ((NodeId node, string text) in info.Addresses)
                    {
                        if (NodeAddress.TryParse(text, out NodeAddress known, out _))
                        {
                            Learn(node, known, learned);
                        }
                    }

                    AdvertiseAddress(info.Membership);
                    if (info.Leader is { } leader)
                    {
                        // A witness may know the leader but not the leader's address. In that case, try the next node.
                        found = info;
                        if (info.Membership.Contains(self) || IsReachable(leader))
                        {
                            break;
                        }

                        continue;
                    }

                    progress = info.IsDeleted ? $"{group} was deleted." : $"{address} knows of no leader.";
                    if (info.IsDeleted)
                    {
                        Deleted?.Invoke(group);
                    }
                }
            }
            catch (IOException failure)
            {
                progress = $"{address}: {failure.Message}";
                if (failure is HelloRefusedException rejection)
                {
                    OnHandshakeRefused?.Invoke(rejection.Refusal);
                }
            }
        }

        return (found, found is null ? progress : "");
    }

    private bool IsReachable(NodeId node) => _known.ContainsKey(node) || endpoint.FindAddress?.Invoke(node) is not null;

    // An earlier incarnation of this node may have been added and then crashed, perhaps at another address. The other
    // members keep dialing that address, and may be unable to elect a leader without this node's vote. Opening a link
    // gives them the current address.
    private void AdvertiseAddress(Membership members)
    {
        if (!members.Contains(self))
        {
            return;
        }

        foreach (Member member in members.Members)
        {
            if (member.Id != self && _known.TryGetValue(member.Id, out NodeAddress address))
            {
                endpoint.Peer(member.Id, address);
            }
        }
    }

    private void Learn(NodeId node, NodeAddress address, Action<NodeId, NodeAddress> learned)
    {
        _known[node] = address;
        learned(node, address);
    }

    private static partial class Log
    {
        [LoggerMessage(1007, LogLevel.Warning, "No node of the cluster to join has responded yet; retrying. {Answers}")]
        internal static partial void Unanswered(ILogger logger, string answers);

        [LoggerMessage(1010, LogLevel.Warning, "{Node} can't be added to {Group} yet; retrying. {Reason}")]
        internal static partial void NotAdded(ILogger logger, NodeId node, GroupId group, string reason);
    }
}
