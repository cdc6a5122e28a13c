using Graft.Consensus;

namespace Graft;

/// <summary>
/// Reports a group's leadership changes to the application, metrics and the host's log, and transfers leadership on
/// request.
/// </summary>
internal sealed class Leadership(
    GroupServices services,
    GroupId id,
    RaftCore core,
    LeadershipDeferral deferral,
    GroupMeters meters,
    GroupInbox inbox,
    TimeSpan electionTimeout
)
{
    private const string TransferInProgress = "another leadership transfer is in progress";
    private const string ClaimantUnfit = "the leader considers it unreachable or too far behind";

    private static readonly CancellationToken Cancelled = new(canceled: true);

    private readonly TakeoverBackoff _takeovers = new();
    private RevocableToken? _leading;
    private RevocableToken? _inTouch;
    private CancellationTokenSource? _reign;
    private TaskCompletionSource? _begun;
    private string? _stopped;
    private TaskCompletionSource<TransferResult>? _transfer;
    private bool _isTransferRequested;
    private volatile RequestedTransfer? _lastRequested;

    // A transfer that has succeeded, and whose caller waits until the target has a leadership token.
    private (TaskCompletionSource<TransferResult> Caller, TransferResult Result, Instant Deadline)? _succeeded;
    private bool _hasShorterTimeouts;
    private volatile bool _isStopping;
    private volatile bool _awaitsFirstToken;

    /// <summary>
    /// A token that is canceled as soon as this node stops being the leader, or another node may have become leader
    /// (<see cref="RaftCore.OnlyLeaderUntil"/>). If that is already the case, the token is already canceled.
    /// </summary>
    internal CancellationToken LeadingToken => Volatile.Read(ref _leading)?.Token ?? Cancelled;

    /// <summary>Whether <see cref="LeadingToken"/> is live. Thread-safe.</summary>
    internal bool HasToken => Volatile.Read(ref _leading) is { IsCanceled: false };

    /// <summary>
    /// Links a leadership token with another token. The result is canceled in time even if a callback of the
    /// leadership token blocks. Call at most a few times for each leadership token, which retains the result.
    /// </summary>
    internal CancellationTokenSource Link(CancellationToken leading, CancellationToken other)
    {
        var linked = CancellationTokenSource.CreateLinkedTokenSource(leading, other);
        if (Volatile.Read(ref _leading) is { } current && current.Token == leading)
        {
            current.Include(linked);
        }

        return linked;
    }

    /// <summary>
    /// Whether this node has won an election but has not received responses from a quorum yet. Thread-safe.
    /// </summary>
    internal bool AwaitsFirstToken => _awaitsFirstToken;

    /// <summary>Waits until this node is the leader.</summary>
    /// <returns>A token that is canceled when the node loses leadership.</returns>
    /// <exception cref="RejectedException">The group has stopped on this node.</exception>
    internal async Task<CancellationToken> BeginningAsync(CancellationToken cancellation)
    {
        CallerContext.Leave();
        while (true)
        {
            // Get the signal before checking the token, so that leadership gained in between is not missed.
            TaskCompletionSource begun = LazyInitializer.EnsureInitialized(ref _begun, static () =>
                new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
            );
            if (LeadingToken is { IsCancellationRequested: false } leading)
            {
                return leading;
            }

            if (Volatile.Read(ref _stopped) is { } reason)
            {
                throw new RejectedException(RejectReason.Stopping, reason);
            }

            await HereAsync(begun.Task).WaitAsync(cancellation);
        }
    }

    /// <summary>
    /// A token that is canceled when this node no longer knows of a leader. While no leader is known, the token is
    /// already canceled.
    /// </summary>
    internal CancellationToken LeaderKnownToken => Volatile.Read(ref _inTouch)?.Token ?? Cancelled;

    /// <summary>
    /// A token that is canceled as soon as the leader differs from the one in the group's view, or becomes unknown. Get
    /// the token before reading the view.
    /// </summary>
    internal CancellationToken LeaderChangeToken =>
        LazyInitializer.EnsureInitialized(ref _reign, static () => new CancellationTokenSource()).Token;

    /// <summary>Transfers leadership and returns the outcome.</summary>
    /// <param name="target">The new leader, or null to choose the best candidate.</param>
    /// <param name="timeout">How long to try.</param>
    /// <param name="isLeaving">Whether this node cannot continue as leader.</param>
    internal Task<TransferResult> TransferAsync(NodeId? target, TimeSpan timeout, bool isLeaving) =>
        inbox.InvokeAsync<TransferResult>(
            (done, now) =>
            {
                TransferRefusal refusal = core.TransferLeadership(target, timeout, isLeaving, now);
                if (refusal == TransferRefusal.None)
                {
                    (_transfer, _isTransferRequested) = (done, !isLeaving);
                }
                else
                {
                    done.SetException(
                        new RejectedException(
                            refusal == TransferRefusal.NotLeader ? RejectReason.NotLeader : RejectReason.Malformed,
                            Describe(refusal, target),
                            core.Leader
                        )
                    );
                }
            }
        );

    /// <summary>
    /// The requested transfer by which this node gave up leadership, or null if it has led since. Thread-safe.
    /// </summary>
    internal RequestedTransfer? LastRequested => _lastRequested;

    /// <summary>Transfers leadership to a voter that has a higher priority, unless that would disrupt work.</summary>
    /// <param name="claimant">The voter.</param>
    /// <param name="term">The term for which the voter has checked that no requested transfer is undone.</param>
    /// <param name="delay">This node's priority delay, which is the unit of the backoff.</param>
    /// <returns>Null once the transfer has finished, with any outcome; otherwise the reason for the refusal.</returns>
    internal async Task<string?> YieldAsync(NodeId claimant, Term term, TimeSpan delay)
    {
        var finished = new TaskCompletionSource<TransferResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        string? refusal = await inbox.InvokeAsync<string?>(
            (done, now) =>
            {
                string? reason = WhyNotYield(claimant, term, now)
                    ?? core.TransferLeadership(claimant, core.TransferTimeout(claimant), isLeaving: false, now) switch
                    {
                        TransferRefusal.None => null,
                        TransferRefusal.InProgress => TransferInProgress,
                        _ => ClaimantUnfit,
                    };
                if (reason is null)
                {
                    (_transfer, _isTransferRequested) = (finished, false);
                    _takeovers.Record(claimant, delay, now);
                }

                done.SetResult(reason);
            }
        );
        if (refusal is null)
        {
            await finished.Task;
        }

        return refusal;
    }

    /// <summary>Returns why <see cref="YieldAsync"/> would refuse now, or null. Call on the group's turn.</summary>
    internal string? WhyNotYield(NodeId claimant, Term term, Instant now) =>
        core.Role != Role.Leader || core.Term != term ? "the leader has just changed"
        : _takeovers.Until(claimant) is var until && now < until
            ? "it keeps losing leadership after taking over; the leader accepts another takeover in "
                + $"{(long)Math.Ceiling((until - now).TotalSeconds)} s"
        : deferral.HasLongWrite ? "the leader is executing a long write"
        : core.Membership.IsJoint || core.MembershipIndex > core.CommitIndex ? "a membership change is in progress"
        : core.IsTransferring ? TransferInProgress
        : core.IsMemberHalted(claimant) || core.IsStateFarBehind(claimant) ? ClaimantUnfit
        : null;

    // A cancelable wait resumes on the thread that completes the awaited task. This wrapper's task completes on the
    // caller's context instead.
    private static async Task HereAsync(Task work) => await work;

    private string Describe(TransferRefusal refusal, NodeId? target) =>
        refusal switch
        {
            TransferRefusal.NotLeader => $"{core.Id} is not the leader of {id}; retry "
                + $"{(core.Leader is { } leader ? $"on {leader}" : "once a leader is elected")}.",
            TransferRefusal.InProgress => $"A leadership transfer for {id} is already in progress.",
            TransferRefusal.NotEligible =>
                $"{target} can't lead {id}: the new leader must be a voter and must not be a witness.",
            TransferRefusal.AlreadyLeader => $"{target} is already the leader of {id}.",
            TransferRefusal.NobodyEligible when (target ?? core.Successor) is { } node && core.IsMemberHalted(node) => (
                target is null
                    ? $"No other voter can lead {id} now: the state machine of {node} has halted"
                    : $"{node} can't lead {id}: its state machine has halted"
            ) + " or its disk has stalled, so writes would fail. Check that node's logs. Nothing was changed.",
            TransferRefusal.NobodyEligible when core.IsStateFarBehind(target) =>
                $"{target?.ToString() ?? "The next leader"} is too far behind in applying the log, and would keep "
                    + "callers waiting. Retry later. Nothing was changed.",
            TransferRefusal.NobodyEligible when target is not null =>
                $"{target} can't become leader, because it has not responded recently. Nothing was changed.",
            TransferRefusal.NobodyEligible => $"No other voter can lead {id} now: none has responded recently.",
            _ => $"The log of {core.Id} has failed.",
        };

    /// <summary>Announces that the node will stop, whether or not a transfer succeeds. Thread-safe.</summary>
    internal void BeginStopping() => _isStopping = true;

    /// <inheritdoc cref="RaftCore.FenceFailedTransfer"/>
    internal void FenceFailedTransfer(Instant now)
    {
        // A stopping leader needs no token, and a witness that stored the no-op could no longer vote for the target.
        if (!_isStopping)
        {
            core.FenceFailedTransfer(now);
        }
    }

    internal void EndTransfer(in TransferResult result, Instant now)
    {
        ReportSuccess();
        if (_transfer is { } caller && !Planted.TransferNeverAnswered)
        {
            if (result.Outcome == TransferOutcome.Succeeded)
            {
                _succeeded = (caller, result, now + electionTimeout);
            }
            else
            {
                caller.TrySetResult(result);
            }
        }

        if (_transfer is not null && _isTransferRequested && result.Outcome != TransferOutcome.TimedOut)
        {
            _lastRequested = core.Role == Role.Leader ? null : new RequestedTransfer(result.Target, now);
        }

        _transfer = null;
        RecordChange()?.Transferred(id, result);
    }

    private void ReportSuccess()
    {
        if (_succeeded is { } succeeded)
        {
            _succeeded = null;
            succeeded.Caller.TrySetResult(succeeded.Result);
        }
    }

    // Nodes normally have the same election timeout, and then this method costs only one comparison.
    private void UpdateTimeoutsOfMembers()
    {
        bool hadShorter = _hasShorterTimeouts;
        _hasShorterTimeouts = services.Peers.ShortestTimeout < electionTimeout;
        if (hadShorter || _hasShorterTimeouts)
        {
            foreach (Member member in core.Membership.Members)
            {
                core.SetElectionTimeoutOf(member.Id, services.Peers.ElectionTimeoutOf(member.Id));
            }
        }
    }

    /// <summary>Called when this node becomes leader.</summary>
    internal void Begin(Instant now)
    {
        deferral.BeginLeading(now);
        _awaitsFirstToken = true;
        _lastRequested = null;
        Revoke(ref _leading);
        Consider(now);
    }

    /// <summary>
    /// The time after which another node may be leader, unless this node hears from its peers before then.
    /// </summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Starts or ends the period in which this node is guaranteed to be the only leader.</summary>
    internal void Consider(Instant now)
    {
        UpdateTimeoutsOfMembers();
        Instant end = _stopped is null ? core.OnlyLeaderUntil : Instant.DistantPast;

        // A quiesced group has no timer, but is woken before the end of the period if a peer goes silent.
        NextDeadline = end > now && !core.IsResting ? end : Instant.Never;

        // The target of a transfer gets a leadership token once a quorum has responded. The first commit in the
        // target's term proves that this has happened.
        if (_succeeded is { Deadline: var deadline } && now < deadline && !core.IsTermCommitted)
        {
            NextDeadline = Instant.Earlier(NextDeadline, deadline);
        }
        else
        {
            ReportSuccess();
        }

        if (end <= now)
        {
            Revoke(ref _leading);

            // A leader that transfers leadership immediately, or that receives responses very slowly, commits without
            // getting a token.
            if (_awaitsFirstToken && core.Role == Role.Leader && core.IsTermCommitted)
            {
                _awaitsFirstToken = false;
            }
        }
        else if (_leading is null)
        {
            Volatile.Write(ref _leading, new RevocableToken());
            _awaitsFirstToken = false;
            Interlocked.Exchange(ref _begun, null)?.TrySetResult();
        }
    }

    /// <summary>Called when this node loses leadership.</summary>
    internal void End() => Revoke(ref _leading);

    /// <summary>Called when the group stops on this node.</summary>
    internal void Stop(string reason)
    {
        ReportSuccess();
        _transfer?.TrySetException(new RejectedException(RejectReason.Stopping, reason));
        Volatile.Write(ref _stopped, reason);
        services.Broadcaster.Forget(id);
        Revoke(ref _leading);
        Revoke(ref _inTouch);
        Interlocked.Exchange(ref _begun, null)?.TrySetResult();
    }

    /// <summary>Reports the differences between two views of the group.</summary>
    internal void Follow(GroupView before, GroupView after)
    {
        if (
            IsCandidateOrLeader(after.Role)
            && (!IsCandidateOrLeader(before.Role) || (after.Role == Role.Candidate && after.Term > before.Term))
        )
        {
            meters.Node.Elections.Count(meters.Tag);
            RecordChange()?.Stands(id, after.Term);
        }

        if (after.Leader != before.Leader || (after.Leader is not null && after.Term != before.Term))
        {
            FollowLeader(before, after);
        }

        if (after.MembershipIndex != before.MembershipIndex)
        {
            services.Events?.Members(id, after.MembershipIndex, after.Membership);
        }

        if (after.Role == Role.Leader && after.CopyShortage?.Copies != before.CopyShortage?.Copies)
        {
            services.Events?.CopiesChanged(id, after.CopyShortage);
        }
    }

    // Returns where to log a change of leadership, or null if the change is only counted as part of a wave.
    private NodeEvents? RecordChange() =>
        services.ElectionWaves?.Record(id, core.Leader) == false ? null : services.Events;

    private string StepDownReason(GroupView before, GroupView after) =>
        after.Term > before.Term ? "a newer term has started"
        : after.Halted is not null ? "its state machine has halted"
        : !after.Membership.IsVoter(core.Id) ? "it is no longer a voter"
        : "too few voters have responded";

    private static bool IsCandidateOrLeader(Role role) => role is Role.Candidate or Role.Leader;

    private void FollowLeader(GroupView before, GroupView after)
    {
        if (Interlocked.Exchange(ref _reign, null) is { } reign)
        {
            services.Scheduler.Post(new Cancellation(reign, services.Events));
        }

        services.Broadcaster.Publish(new LeaderChangedEvent(id, after.Leader, after.Term));
        if (before.Role == Role.Leader && after.Role != Role.Leader)
        {
            RecordChange()?.LeadsNoMore(id, after.Term, StepDownReason(before, after));
        }

        if (after.Leader is not { } leader)
        {
            Revoke(ref _inTouch);
            if (before.Role != Role.Leader)
            {
                RecordChange()?.Leaderless(id, after.Term, SilenceOf(before.Leader));
            }

            return;
        }

        meters.Node.LeaderChanges.Count(meters.Tag);
        if (_inTouch is null)
        {
            Volatile.Write(ref _inTouch, new RevocableToken());
        }

        if (after.Role == Role.Leader)
        {
            RecordChange()?.Leads(id, after.Term);
        }
        else
        {
            RecordChange()?.Follows(id, after.Term, leader);
        }
    }

    // The leader of a quiesced group sends no heartbeats, and counts as alive while any traffic arrives from that node.
    private TimeSpan SilenceOf(NodeId? leader)
    {
        TimeSpan silence = core.LeaderSilence ?? TimeSpan.Zero;
        TimeSpan ofNode = leader is { } node ? services.Clock.Now - services.Peers.HeardAt(node) : silence;
        return ofNode < silence ? ofNode : silence;
    }

    private void Revoke(ref RevocableToken? token)
    {
        // Clear the field last, so that nobody sees a canceled token here while an earlier copy is still live.
        token?.Revoke(services.Scheduler.Simulation, thrown => services.Events?.CallbackThrew(thrown));
        Volatile.Write(ref token, null);
    }
}
