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
    // The timeout for notifying a removed node. A short timeout is enough, because the node can also discover the
    // removal by querying other members.
    private static readonly TimeSpan NotifyTimeout = TimeSpan.FromSeconds(1);

    // Waits end slightly before the caller's deadline, so that the caller receives the outcome.
    private const double WaitShare = 0.9;

    private readonly List<NodeId> _leaving = [];

    /// <summary>The timeout for calls that don't specify one.</summary>
    internal required TimeSpan DefaultTimeout { get; init; }

    /// <summary>Schedules commands for the log.</summary>
    internal required WriteScheduler Writes { get; init; }

    internal required LeadershipTransfers Transfers { get; init; }

    internal required DependentGroupGuard Dependent { private get; init; }

    internal required Func<bool> HasNamedGroups { private get; init; }

    /// <summary>Serves a request with <see cref="MembersRequest.AllGroups"/> on the default group's leader.</summary>
    internal Func<GroupActor, MembersRequest, TimeSpan, Task<WriteResult>>? ChangeAllGroups { private get; set; }

    /// <summary>
    /// Whether a local group is removing a node and has not sent the removal notification yet. Until then, another
    /// group that has already removed the node must not discard the node's address.
    /// </summary>
    internal bool IsRemoving(NodeId node)
    {
        lock (_leaving)
        {
            return _leaving.Contains(node);
        }
    }

    /// <summary>Creates the check that precedes a group's switch to effects replication.</summary>
    internal SwitchPreflight PreflightOf(GroupActor group) => new(group, endpoint, clock);

    /// <summary>Routes a membership query or change to the leader.</summary>
    /// <param name="group">The group.</param>
    /// <param name="method">One of the three membership methods of <see cref="CallMethod"/>.</param>
    /// <param name="body">The request body.</param>
    /// <param name="timeout">The overall timeout, or zero for the default.</param>
    /// <param name="hops">The number of times the request has already been forwarded.</param>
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
                        $"The request body is not a membership change in a format {StableText.UnknownFormat}."
                    );
        return forwarder.CallLeaderAsync(
            group,
            method,
            body,
            left =>
                method switch
                {
                    CallMethod.ListMembers => ListAsync(group),
                    CallMethod.PlanMembers => PlanAsync(group, request!, left),
                    _ when request!.AllGroups => group.Id == GroupRegistry.First && ChangeAllGroups is { } changeAll
                        ? changeAll(group, request, left * WaitShare)
                        : throw new RejectedException(
                            RejectReason.Malformed,
                            "A change of all groups must be sent to the default group."
                        ),
                    _ => ChangeAsync(group, request, left),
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
    /// <param name="hops">The number of times the request has already been forwarded.</param>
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

    private async Task<WriteResult> TransferAsync(GroupActor group, NodeId? target, TimeSpan left) =>
        new(
            LogIndex.Zero,
            TransferReply.Encode(
                await Transfers.TransferAsync(group, target, WaitTime.Clamp(left * WaitShare), isLeaving: false)
            )
        );

    private static async Task<WriteResult> ListAsync(GroupActor group)
    {
        MembersView view = await group.ListMembersAsync();
        return new WriteResult(view.Index, view.Encode());
    }

    private async Task<WriteResult> PlanAsync(GroupActor group, MembersRequest request, TimeSpan left)
    {
        MembersPlan plan = await CheckAsync(group, request, left);
        return new WriteResult(plan.Now.Index, plan.Encode());
    }

    // A witness has no registry, so it might never learn which groups count on its vote.
    private async Task<MembersPlan> CheckAsync(GroupActor group, MembersRequest request, TimeSpan left)
    {
        MembersPlan plan = await Dependent.PlanAsync(group, request, left);
        return request.Change.Edits.Any(static edit => edit.Verb == MembershipVerb.AddWitness) && HasNamedGroups()
            ? plan with
            {
                After = plan.Now.Membership,
                Refusal = MembershipRefusal.TooManyWitnesses,
                Why = "A cluster with named databases can't have a witness. Add the node as a full member instead.",
                Warnings = [],
            }
            : plan;
    }

    /// <summary>Changes the members of one group, which this node must lead.</summary>
    /// <param name="group">The group.</param>
    /// <param name="request">The change.</param>
    /// <param name="left">The timeout.</param>
    /// <param name="followsLists">Whether the change results from a change of the <c>Peers</c> lists.</param>
    internal async Task<WriteResult> ChangeAsync(
        GroupActor group,
        MembersRequest request,
        TimeSpan left,
        bool followsLists = false
    )
    {
        Instant deadline = clock.Now + left;
        MembersPlan plan = await CheckAsync(group, request, left);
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
        await (
            followsLists
                ? RecordScaleDownAsync(group, plan.Now, removed, deadline - clock.Now)
                : OverrideListsAsync(group, PendingEdit.ListOf(request), deadline - clock.Now)
        );
        lock (_leaving)
        {
            _leaving.AddRange(removed);
        }

        LogIndex index;
        byte[] notified;
        try
        {
            // The plan's request specifies the configuration that was validated, so the request fails if another change
            // came first.
            index = await DoAsync(group, plan.Request)
                .WaitAsync(WaitTime.Clamp(deadline - clock.Now), clock.Time, CancellationToken.None);
            notified = await NotifyRemovedAsync(group, removed, request.StopRemoved, index, deadline - clock.Now);
        }
        catch (TimeoutException)
        {
            throw new UnknownOutcomeException(
                $"The membership change \"{request.Change}\" was started but did not complete within "
                    + $"{left.TotalSeconds:0.#} s. The change may still complete.",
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
        await Dependent.WaitForReleaseAsync(group, plan, WaitTime.Clamp((deadline - clock.Now) * WaitShare));
        return new WriteResult(index, notified);
    }

    /// <summary>Keeps the <c>Peers</c> lists from undoing edits that they didn't cause (node.md, R16).</summary>
    internal static Task OverrideListsAsync(GroupActor group, PendingEdit[] edits, TimeSpan left) =>
        AnnounceRowsAsync(
            group,
            edits
                .Where(static edit => edit.IsAddition || edit.Verb == MembershipVerb.Remove)
                .Select(static edit => new ListingRow(edit.Node))
                .Intersect(group.Listings)
                .Select(static row => (row.Key, "")),
            left
        );

    // The rows precede the removal in the log, so no crash separates them.
    private static Task RecordScaleDownAsync(GroupActor group, MembersView view, NodeId[] removed, TimeSpan left) =>
        AnnounceRowsAsync(
            group,
            removed
                .Select(node => new ListingRow(node, view.Index, view.Membership.Find(node) is { IsWitness: true }))
                .Select(static row => (row.Key, row.Text)),
            left
        );

    private static async Task AnnounceRowsAsync(
        GroupActor group,
        IEnumerable<(NodeId Key, string Text)> rows,
        TimeSpan left
    )
    {
        try
        {
            await ContextTasks.WhenAllAsync(rows.Select(row => AnnounceAsync(group, row.Key, row.Text, left)));
        }
        catch (RejectedException rejection) when (rejection.Reason is RejectReason.DiskFull or RejectReason.ApplyHalted)
        {
            // Removing a node must remain possible.
        }
    }

    // A task returned by WaitAsync completes on the same thread as the task being awaited. This async wrapper makes
    // that happen on the node's scheduling context, not on the thread that completes the change.
    private static async Task<LogIndex> DoAsync(GroupActor group, MembersRequest request) =>
        await group.ChangeMembersAsync(request);

    // The change takes away the leader's vote, so transfer leadership first and let the new leader make the change.
    // Otherwise the old leader would serve until the change commits, and the others would then have to hold an
    // election.
    private static async Task HandOverAsync(GroupActor group, MembersPlan plan, NodeId successor, TimeSpan left)
    {
        TransferResult result;
        try
        {
            result = await group.TransferAsync(successor, WaitTime.Clamp(left));
        }
        catch (RejectedException rejection) when (rejection.Reason == RejectReason.Malformed)
        {
            // Something changed since the plan was made, and planning again will report the cause. A forced change
            // proceeds without the transfer.
            if (plan.Request.Force)
            {
                return;
            }

            const string Unchanged = " Nothing was changed.";
            throw new MembershipRefusedException(
                MembershipRefusal.TransferInProgress,
                rejection.Message.Replace(Unchanged, "", StringComparison.Ordinal) + Unchanged,
                plan.Now.Index,
                group.View.Leader
            );
        }

        if (result.Outcome is TransferOutcome.Succeeded or TransferOutcome.AnotherLeads)
        {
            throw new RejectedException(
                RejectReason.NotLeader,
                $"Leadership was transferred to {group.View.Leader}, which must make the change.",
                group.View.Leader
            );
        }

        if (!plan.Request.Force || group.View.Role != Role.Leader)
        {
            throw new MembershipRefusedException(
                MembershipRefusal.HandoverFailed,
                $"The membership change \"{plan.Request.Change}\" removes the leader's vote, and leadership could "
                    + $"not be transferred to {successor} first ({result}). Nothing was changed.",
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
        TimeSpan timeout = left / 2 < NotifyTimeout ? left / 2 : NotifyTimeout;
        if (removed.Length == 0 || timeout <= TimeSpan.Zero)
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
        bool[] areNotified = await ContextTasks.WhenAllAsync(
            removed.Select(node => TryNotifyAsync(group.Id, node, call, timeout))
        );
        NodeId[] notified = [.. removed.Where((_, i) => areNotified[i])];
        byte[] result = new byte[notified.Length * sizeof(ulong)];
        for (int i = 0; i < notified.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(result.AsSpan(i * sizeof(ulong)), notified[i].Value);
        }

        return result;
    }

    private async Task<bool> TryNotifyAsync(GroupId group, NodeId node, RemovedCall call, TimeSpan timeout)
    {
        try
        {
            CallReply reply = await endpoint.CallAsync(
                node,
                CallMethod.Removed,
                group,
                call.Encode(),
                timeout,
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

    // Removes the node's address. If this write is lost, the only effect is that some node keeps trying to connect to
    // that address.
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
    internal static async Task AnnounceAsync(GroupActor group, NodeId node, string address, TimeSpan left)
    {
        // Use Reign, which is canceled on a leader change, rather than LeadershipToken, which a newly elected leader
        // doesn't have yet.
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
                $"The leader of {group.Id} lost leadership before the membership change was started.",
                group.View.Leader
            );
        }
    }
}
