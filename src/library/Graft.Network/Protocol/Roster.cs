using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// The API for listing and changing a group's members. Behaves the same, with the same exceptions, on a node and on a
/// client.
/// </summary>
/// <remarks>
/// Thread-safe. Requests are routed to the leader. A change that may have been received is not resent: after an unknown
/// outcome, check with <see cref="ListAsync"/> and decide whether to retry. A change that specifies the expected
/// configuration index is safe to retry.
/// </remarks>
public sealed class Roster
{
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(100);

    // A poll gets no response if the leader fails in the meantime, so allow a few retries.
    private const int PollRetriesMax = 3;

    private readonly Func<ushort, byte[], TimeSpan, CancellationToken, ValueTask<WriteResult>> _callLeader;
    private readonly TimeProvider _time;

    /// <summary>Creates the membership API on top of a transport to the group.</summary>
    /// <param name="ask">
    /// Sends a call to the leader and returns the response. The arguments are the method, the body, the overall timeout
    /// (zero for the default) and a cancellation token.
    /// </param>
    /// <param name="time">The clock.</param>
    public Roster(Func<ushort, byte[], TimeSpan, CancellationToken, ValueTask<WriteResult>> ask, TimeProvider time) =>
        (_callLeader, _time) = (ask, time);

    /// <summary>Runs and logs a change that the application has requested.</summary>
    internal Func<MembersRequest, Func<Task<MembersChanged>>, Task<MembersChanged>> Audit { private get; init; } =
        static (_, change) => change();

    /// <summary>
    /// Gets the leader's view of the members: each one's role, address, replication lag and time since last contact.
    /// </summary>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="RejectedException">No leader responded in time.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The leader's response is in a format that this version cannot read. The call is read-only, so nothing changed.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public async Task<MembersView> ListAsync(TimeSpan timeout = default, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        WriteResult listed;
        try
        {
            listed = await _callLeader(CallMethod.ListMembers, [], timeout, cancellation);
        }
        catch (UnknownOutcomeException exception)
        {
            // The call is read-only, so a missing response is a plain timeout rather than an unknown outcome.
            throw new RejectedException(RejectReason.TimedOut, exception.Message);
        }

        return MembersView.TryRead(listed.Answer.Span) ?? throw Unreadable("a member list");
    }

    /// <summary>Performs a dry run of a membership change.</summary>
    /// <param name="request">The change to plan.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <returns>
    /// The members and fault tolerance before and after the change, with any warnings. If the change would be rejected,
    /// the plan contains the reason and no exception is thrown.
    /// </returns>
    /// <exception cref="RejectedException">No leader responded in time.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The leader's response is in a format that this version cannot read. Nothing was changed.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public async Task<MembersPlan> PlanAsync(
        MembersRequest request,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(request);
        WriteResult planned;
        try
        {
            planned = await _callLeader(CallMethod.PlanMembers, request.Encode(), timeout, cancellation);
        }
        catch (UnknownOutcomeException exception)
        {
            throw new RejectedException(RejectReason.TimedOut, exception.Message);
        }

        return MembersPlan.TryRead(planned.Answer.Span, request) ?? throw Unreadable("a membership plan");
    }

    /// <summary>
    /// Changes the membership, applying all edits in one step. A node added as a voter starts as a learner and is
    /// promoted after catching up. Use <see cref="FollowAsync"/> to track the progress.
    /// </summary>
    /// <param name="request">
    /// The change. Pass a plan's <see cref="MembersPlan.Request"/> to either get the planned change or a refusal.
    /// </param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the change.</param>
    /// <returns>
    /// The index of the new configuration, which is committed and not joint, and the removed nodes that were notified.
    /// </returns>
    /// <exception cref="MembershipRefusedException">
    /// The change was not started; the code and message give the reason. Some of <see cref="MembersRequest.Addresses"/>
    /// may have been announced.
    /// </exception>
    /// <exception cref="RejectedException">
    /// No leader accepted the change in time. The change was not started.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The change may have started and may still complete.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The outcome is unknown.</exception>
    public async Task<MembersChanged> ChangeAsync(
        MembersRequest request,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(request);
        return await Audit(request, () => ChangeWithoutAuditAsync(request, timeout, cancellation));
    }

    /// <summary>Like <see cref="ChangeAsync"/>, for Graft's own changes and those that the caller audits.</summary>
    internal async Task<MembersChanged> ChangeWithoutAuditAsync(
        MembersRequest request,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        WriteResult changed = await _callLeader(CallMethod.ChangeMembers, request.Encode(), timeout, cancellation);
        ImmutableArray<NodeId>.Builder notified = ImmutableArray.CreateBuilder<NodeId>();
        for (ReadOnlyMemory<byte> rest = changed.Answer; rest.Length >= sizeof(ulong); rest = rest[sizeof(ulong)..])
        {
            notified.Add(new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(rest.Span)));
        }

        return new MembersChanged(changed.Index, notified.ToImmutable());
    }

    /// <summary>Records a member's new address in the log. The member keeps its identity and role.</summary>
    /// <param name="node">The member.</param>
    /// <param name="address">The new address.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the update.</param>
    /// <exception cref="MembershipRefusedException">
    /// The address was not recorded; the code and message give the reason.
    /// </exception>
    /// <exception cref="RejectedException">
    /// No leader accepted the update in time. The address was not recorded.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The update may or may not be in the log. Retrying is safe.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async Task MoveAsync(
        NodeId node,
        NodeAddress address,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        await ChangeAsync(
            new MembersRequest(MembershipChange.None) { Addresses = [(node, address)] },
            timeout,
            cancellation
        );
    }

    /// <summary>Reports a member's catch-up progress until the member has caught up or cannot do so.</summary>
    /// <param name="node">The member.</param>
    /// <param name="cancellation">Stops the enumeration.</param>
    /// <returns>
    /// Ten progress reports per second. The last report has <see cref="CatchUpProgress.IsEnd"/> set. The sequence also
    /// ends if the member is too slow, in which case the member's role does not change. For a joining member, it
    /// continues until the promotion, which waits while a voter is down.
    /// </returns>
    /// <exception cref="MembershipRefusedException">The node is not, or is no longer, a member.</exception>
    /// <exception cref="RejectedException">
    /// No leader responded in time four times in a row, or the rejection is permanent.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public IAsyncEnumerable<CatchUpProgress> FollowAsync(NodeId node, CancellationToken cancellation = default) =>
        CallerContext.DetachAsync(FollowCoreAsync(node, cancellation));

    private async IAsyncEnumerable<CatchUpProgress> FollowCoreAsync(
        NodeId node,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        var meter = new CatchUpMeter(_time);
        while (true)
        {
            MembersView view = await ListWithRetryAsync(cancellation);
            MemberView member = view.Find(node)
                ?? throw new MembershipRefusedException(
                    MembershipRefusal.NotMember,
                    $"{node} is not a member. The current members are {view.Membership}.",
                    view.Index,
                    view.Leader
                );
            CatchUpProgress progress = meter.Measure(view, member);
            yield return progress;
            if (progress.IsEnd)
            {
                yield break;
            }

            await Task.Delay(FollowInterval, _time, cancellation);
        }
    }

    /// <summary>
    /// Replaces one node with another. The new node catches up as a learner, and then a single change promotes the new
    /// node and removes the old one.
    /// </summary>
    /// <param name="outgoing">The node to remove.</param>
    /// <param name="incoming">
    /// The replacement: an existing learner, or a node waiting at <paramref name="address"/>.
    /// </param>
    /// <param name="address">
    /// The address of the new node, if that node is not a member yet and has not announced an address.
    /// </param>
    /// <param name="stopRemoved">Whether the old node is asked to stop.</param>
    /// <param name="progress">Receives the new node's catch-up progress.</param>
    /// <param name="cancellation">
    /// Cancels without rolling back: the new node remains a learner, or a change already submitted proceeds.
    /// </param>
    /// <exception cref="MembershipRefusedException">
    /// The replacement was not started, or the new node did not catch up (<see cref="MembershipRefusal.NotCaughtUp"/>).
    /// In the latter case the new node remains a learner and can be removed.
    /// </exception>
    /// <exception cref="RejectedException">
    /// No leader accepted a step in time. The new node may already be a learner; check with <see cref="ListAsync"/> and
    /// call again.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">A step may have started.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task<MembersChanged> ReplaceAsync(
        NodeId outgoing,
        NodeId incoming,
        NodeAddress? address = null,
        bool stopRemoved = false,
        IProgress<CatchUpProgress>? progress = null,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        MembersView view = await ListAsync(default, cancellation);
        if (view.Find(outgoing) is null)
        {
            throw new MembershipRefusedException(
                MembershipRefusal.NotMember,
                $"Cannot replace {outgoing} because it is not a member. The current members are {view.Membership}.",
                view.Index,
                view.Leader
            );
        }

        if (view.Find(incoming) is null)
        {
            var add = new MembersRequest(MembershipChange.None.AddLearner(incoming), view.Index)
            {
                Addresses = address is { } known ? [(incoming, known)] : [],
            };
            await ChangeAsync(add, default, cancellation);
        }

        CatchUpProgress? last = null;
        await foreach (CatchUpProgress step in FollowAsync(incoming, cancellation))
        {
            progress?.Report(step);
            last = step;

            // If a voter is silent, a joining member isn't promoted automatically.
            if (
                step is { Phase: CatchUpPhase.CaughtUp, Member.Role: MemberRole.Joining }
                && (await ListWithRetryAsync(cancellation)).Members.Any(static each =>
                    each is { Member.IsVoter: true, IsReachable: false }
                )
            )
            {
                break;
            }
        }

        view = await ListAsync(default, cancellation);
        if (last is not { Phase: CatchUpPhase.CaughtUp })
        {
            throw new MembershipRefusedException(
                MembershipRefusal.NotCaughtUp,
                $"{outgoing} was not replaced because the new node did not catch up: {last}",
                view.Index,
                view.Leader
            );
        }

        MembershipChange change = view.Find(incoming) is { Member.Role: MemberRole.Learner or MemberRole.Joining }
            ? MembershipChange.None.Promote(incoming)
            : MembershipChange.None;
        return await ChangeAsync(
            new MembersRequest(change.Remove(outgoing), view.Index) { StopRemoved = stopRemoved },
            default,
            cancellation
        );
    }

    // Retries transient failures, because the leader may be lost meanwhile. The next leader tracks the member's
    // progress from scratch.
    private async Task<MembersView> ListWithRetryAsync(CancellationToken cancellation)
    {
        for (int failures = 0; ; failures++)
        {
            try
            {
                return await ListAsync(default, cancellation);
            }
            catch (RejectedException rejection)
                when (failures < PollRetriesMax && WriteAttempt.IsPassing(rejection.Reason))
            {
                await Task.Delay(FollowInterval, _time, cancellation);
            }
        }
    }

    private static UnknownOutcomeException Unreadable(string expected) =>
        new($"The leader's response is not {expected} in a format {StableText.UnknownFormat}.", default);
}
