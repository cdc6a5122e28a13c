using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Handles membership and leadership requests that only the leader can serve: locally on the leader, and by forwarding
/// on other nodes.
/// </summary>
/// <param name="forwarder">Routes requests to the leader.</param>
/// <param name="endpoint">The transport to other nodes.</param>
/// <param name="clock">The node's clock.</param>
internal sealed class LeaderRequests(Forwarder forwarder, Endpoint endpoint, NodeClock clock)
{
    // The timeout for notifying a removed node. It is short, because the node can also discover its removal on its own.
    private static readonly TimeSpan NotifyTimeout = TimeSpan.FromSeconds(1);

    private const double TransferShare = 0.9;

    private readonly List<NodeId> _leaving = [];

    /// <summary>The timeout for calls that don't specify one.</summary>
    internal required TimeSpan DefaultTimeout { private get; init; }

    /// <summary>Schedules commands for the log.</summary>
    internal required WriteScheduler Writes { get; init; }

    /// <summary>
    /// Whether a local group is removing a node and has not notified it yet. Until then, another group that has already
    /// removed the node must not discard its address.
    /// </summary>
    internal bool IsRemoving(NodeId node)
    {
        lock (_leaving)
        {
            return _leaving.Contains(node);
        }
    }

    /// <summary>Routes a membership query or change to the leader.</summary>
    /// <param name="group">The group.</param>
    /// <param name="method">One of the three membership methods of <see cref="CallMethod"/>.</param>
    /// <param name="body">The request body.</param>
    /// <param name="timeout">The overall timeout, or zero for the default.</param>
    /// <param name="hops">The number of times the request was forwarded before it arrived here.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="RejectedException">The request had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The request may have taken effect.</exception>
    internal ValueTask<WriteResult> RequestAsync(
        GroupActor group,
        ushort method,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        byte hops,
        CancellationToken cancellation
    )
    {
        MembersRequest? request =
            method == CallMethod.ListMembers
                ? null
                : MembersRequest.TryRead(body.Span)
                    ?? throw new RejectedException(
                        RejectReason.Malformed,
                        "The body is not a change of members that this version knows."
                    );
        return forwarder.CallLeaderAsync(
            group,
            method,
            body,
            left =>
                method switch
                {
                    CallMethod.ListMembers => ListAsync(group),
                    CallMethod.PlanMembers => PlanAsync(group, request!),
                    _ => ChangeAsync(group, request!, left),
                },
            timeout > TimeSpan.Zero ? timeout : DefaultTimeout,
            hops,
            cancellation
        );
    }

    /// <summary>Transfers leadership.</summary>
    /// <param name="group">The group.</param>
    /// <param name="call">Specifies the new leader.</param>
    /// <param name="timeout">The overall timeout, or zero for the default.</param>
    /// <param name="hops">The number of times the request was forwarded before it arrived here.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <returns>A <see cref="TransferReply"/>.</returns>
    /// <exception cref="RejectedException">The transfer was not started.</exception>
    /// <exception cref="UnknownOutcomeException">The transfer may have been started.</exception>
    internal ValueTask<WriteResult> TransferAsync(
        GroupActor group,
        TransferCall call,
        TimeSpan timeout,
        byte hops,
        CancellationToken cancellation
    ) =>
        forwarder.CallLeaderAsync(
            group,
            CallMethod.Transfer,
            call.Encode(),
            left => TransferAsync(group, call.Target, left),
            timeout > TimeSpan.Zero ? timeout : DefaultTimeout,
            hops,
            cancellation
        );

    // Finish slightly before the caller's deadline, so that the caller receives the outcome.
    private static async Task<WriteResult> TransferAsync(GroupActor group, NodeId? target, TimeSpan left) =>
        new(
            LogIndex.Zero,
            TransferReply.Encode(await group.TransferAsync(target, WaitTime.Clamp(left * TransferShare)))
        );

    private static async Task<WriteResult> ListAsync(GroupActor group)
    {
        MembersView view = await group.ListMembersAsync();
        return new WriteResult(view.Index, view.Encode());
    }

    private static async Task<WriteResult> PlanAsync(GroupActor group, MembersRequest request)
    {
        MembersPlan plan = await group.PlanMembersAsync(request);
        return new WriteResult(plan.Now.Index, plan.Encode());
    }

    private async Task<WriteResult> ChangeAsync(GroupActor group, MembersRequest request, TimeSpan left)
    {
        Instant deadline = clock.Now + left;
        MembersPlan plan = await group.PlanMembersAsync(request);
        if (plan.IsRefused)
        {
            throw plan.ToException();
        }

        // Announce addresses first: any later leader must be able to reach the nodes that this leader adds.
        foreach ((NodeId node, NodeAddress address) in request.Addresses)
        {
            await AnnounceAsync(group, node, address.ToString(), deadline - clock.Now);
        }

        if (request.Change.Edits.IsEmpty)
        {
            return new WriteResult(plan.Now.Index, default);
        }

        if (plan.Successor is { } successor)
        {
            await HandOverAsync(group, plan, successor, deadline - clock.Now);
        }

        NodeId[] removed =
        [
            .. request
                .Change.Edits.Where(static edit => edit.Verb == MembershipVerb.Remove)
                .Select(static edit => edit.Node),
        ];
        lock (_leaving)
        {
            _leaving.AddRange(removed);
        }

        LogIndex index;
        byte[] told;
        try
        {
            // The plan's request names the configuration that was validated, so an intervening change makes it fail.
            index = await DoAsync(group, plan.Request)
                .WaitAsync(WaitTime.Clamp(deadline - clock.Now), clock.Time, CancellationToken.None);
            told = await NotifyRemovedAsync(group, removed, request.StopRemoved, index, deadline - clock.Now);
        }
        catch (TimeoutException)
        {
            throw new UnknownOutcomeException(
                $"The change \"{request.Change}\" was begun and wasn't done within {left.TotalSeconds:0.#} s; it may yet be.",
                default
            );
        }
        finally
        {
            lock (_leaving)
            {
                Array.ForEach(removed, node => _leaving.Remove(node));
            }
        }

        Array.ForEach(removed, node => _ = ForgetAsync(group, node));
        return new WriteResult(index, told);
    }

    // A wait with a timeout completes wherever its task does. This wrapper's task completes on our context, not on the
    // thread that completes the source.
    private static async Task<LogIndex> DoAsync(GroupActor group, MembersRequest request) =>
        await group.ChangeMembersAsync(request);

    // Otherwise the old leader would serve until the change commits and then leave the others to an election. So
    // transfer leadership first, and let the new leader make the change.
    private static async Task HandOverAsync(GroupActor group, MembersPlan plan, NodeId successor, TimeSpan left)
    {
        TransferResult result;
        try
        {
            result = await group.TransferAsync(
                successor,
                left < group.ElectionTimeout * 2 ? WaitTime.Clamp(left) : group.ElectionTimeout * 2
            );
        }
        catch (RejectedException refused) when (refused.Reason == RejectReason.Malformed)
        {
            // Something changed since the plan was made, and planning again will show what. A forced change proceeds
            // without the transfer.
            if (plan.Request.Force)
            {
                return;
            }

            throw new MembershipRefusedException(
                MembershipRefusal.TransferInProgress,
                $"{refused.Message} Nothing was changed.",
                plan.Now.Index,
                group.View.Leader
            );
        }

        if (result.Outcome is TransferOutcome.Succeeded or TransferOutcome.AnotherLeads)
        {
            throw new RejectedException(
                RejectReason.NotLeader,
                $"Leadership was handed over; {group.View.Leader} makes the change.",
                group.View.Leader
            );
        }

        if (!plan.Request.Force || group.View.Role != Role.Leader)
        {
            throw new MembershipRefusedException(
                MembershipRefusal.HandoverFailed,
                $"The change \"{plan.Request.Change}\" takes the leader's vote, and leadership couldn't be handed to {successor} first ({result}); nothing was changed.",
                plan.Now.Index,
                group.View.Leader
            );
        }
    }

    // Notify all nodes in parallel and use only part of the remaining time: the change is committed, and the caller
    // must receive that result.
    private async Task<byte[]> NotifyRemovedAsync(
        GroupActor group,
        NodeId[] removed,
        bool shallStop,
        LogIndex index,
        TimeSpan left
    )
    {
        TimeSpan patience = left / 2 < NotifyTimeout ? left / 2 : NotifyTimeout;
        if (removed.Length == 0 || patience <= TimeSpan.Zero)
        {
            return [];
        }

        GroupInfo info;
        try
        {
            info = await group.DescribeAsync();
        }
        catch (GraftException)
        {
            // The group has stopped here, but the change is committed. The removed nodes will discover that on their
            // own.
            return [];
        }

        var call = new RemovedCall(
            index,
            shallStop,
            [.. info.Addresses.Where(row => info.Membership.Contains(row.Node))]
        );
        bool[] areTold = await ContextTasks.WhenAllAsync(
            removed.Select(node => TryNotifyAsync(group.Id, node, call, patience))
        );
        NodeId[] told = [.. removed.Where((_, i) => areTold[i])];
        byte[] answer = new byte[told.Length * sizeof(ulong)];
        for (int i = 0; i < told.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(answer.AsSpan(i * sizeof(ulong)), told[i].Value);
        }

        return answer;
    }

    private async Task<bool> TryNotifyAsync(GroupId group, NodeId node, RemovedCall call, TimeSpan patience)
    {
        try
        {
            CallReply reply = await endpoint.CallAsync(
                node,
                CallMethod.Removed,
                group,
                call.Encode(),
                patience,
                hops: 0,
                CancellationToken.None
            );
            return reply.Status == ReplyStatus.Done;
        }
        catch (CallException)
        {
            return false;
        }
    }

    // Removes the node's address. If this write is lost, some node merely keeps trying to reach it.
    private async Task ForgetAsync(GroupActor group, NodeId node)
    {
        try
        {
            await AnnounceAsync(group, node, address: "", DefaultTimeout);
        }
        catch (GraftException) { }
    }

    // A deposed leader may not learn the outcome for a long time. Announcing is idempotent, so cancel and let the next
    // leader start over.
    private static async Task AnnounceAsync(GroupActor group, NodeId node, string address, TimeSpan left)
    {
        // Not the leadership token: a leader that has just been elected has none yet.
        CancellationToken leadership = group.Reign;
        leadership = group.View.Role == Role.Leader ? leadership : new CancellationToken(canceled: true);
        try
        {
            await group.WriteAsync(
                WriteForm.Announce,
                AddressBook.Encode(node, address),
                new WriteOptions { Timeout = WaitTime.Clamp(left), IsLocalOnly = true },
                leadership
            );
        }
        catch (OperationCanceledException)
        {
            throw new RejectedException(
                RejectReason.NotLeader,
                $"The leader of {group.Id} was deposed before the change was begun.",
                group.View.Leader
            );
        }
    }
}
