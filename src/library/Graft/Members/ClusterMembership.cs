using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Runs a node's <see cref="MembershipReconciler"/>s. As the default group's leader, the node records each change of
/// all groups before making it, and finishes the changes that earlier leaders recorded.
/// </summary>
internal sealed class ClusterMembership(
    NodeRuntime runtime,
    Endpoint endpoint,
    LeaderRequests requests,
    GroupId? dependent,
    CancellationToken stopping
)
{
    private static readonly TimeSpan RoundTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly NodeRoutes _routes = new(runtime, endpoint, requests, dependent);
    private readonly Lock _gate = new();

    // The number of requests that have begun to record their edits, and of those whose change of the default group has
    // ended. Between the two, a recorded edit looks abandoned, but must not be erased.
    private long _begun;
    private long _ended;
    private int _serving;
    private Attempt? _resumed;
    private volatile MembershipProgress? _progress;

    /// <summary>Completes when the work started by <see cref="Poll"/> has finished.</summary>
    internal Task Round { get; private set; } = Task.CompletedTask;

    /// <summary>Describes the unfinished changes, or is empty. Only the default group's leader knows why.</summary>
    internal string Pending =>
        runtime.Find(GroupRegistry.First) is { PendingEdits: [_, ..] edits, View: { Removed: null } view }
        && Array.FindAll(edits, edit => edit.HoldsIn(view.Membership)) is [_, ..] made
            ? runtime.Names.In($"the membership change \"{string.Join(", ", made)}\" is not complete")
                + (_progress is { Pending.Length: > 0 } last && last.Term == view.Term ? $" in {last.Pending}" : "")
            : "";

    private NodeId Self => runtime.Identity.Node;

    /// <summary>Adds the unfinished changes to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals) =>
        Pending is { Length: > 0 } pending ? GroupRules.PendingChange.Set(vitals, pending) : vitals;

    /// <summary>Returns whether the cluster may have named groups, even if this node is far behind.</summary>
    /// <exception cref="RejectedException">The default group has no leader.</exception>
    internal async Task<bool> MayHaveNamedGroupsAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (runtime.HostsNamedGroups)
        {
            return true;
        }

        timeout = timeout > TimeSpan.Zero ? timeout : requests.DefaultTimeout;
        MembersView view = await _routes.RosterOf(GroupRegistry.First).ListAsync(timeout, cancellation);
        try
        {
            if (view.Leader == Self)
            {
                return await runtime.HasNamedGroupsAsync(ClusterRoutes.QueryTimeout, cancellation);
            }

            CallReply reply = await endpoint.CallAsync(
                view.Leader,
                CallMethod.ListKnownGroups,
                GroupRegistry.First,
                default,
                ClusterRoutes.QueryTimeout,
                hops: 0,
                cancellation
            );
            return reply.Status != ReplyStatus.Done
                || GroupList.TryRead(reply.Body.Span)?.Any(GroupNames.IsAssigned) != false;
        }
        catch (Exception failure) when (failure is CallException or ReadFailedException)
        {
            // A change of all groups is also correct if there is only one.
            return true;
        }
    }

    /// <summary>Changes the members of all groups, from any node.</summary>
    /// <exception cref="RejectedException">No group was changed.</exception>
    /// <exception cref="UnknownOutcomeException">The change is not complete, or may not be.</exception>
    internal async Task<MembersChanged> ChangeAsync(
        MembersRequest request,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(request);
        timeout = timeout > TimeSpan.Zero ? timeout : requests.DefaultTimeout;
        ChangeOutcome outcome = await _routes.ChangeAllAsync(request, timeout, cancellation);
        return outcome.Pending.Length == 0
            ? outcome.Changed
            : throw new UnknownOutcomeException(
                $"The membership change \"{string.Join(", ", PendingEdit.ListOf(request))}\" is not complete in "
                    + $"{outcome.Pending}. Keep the nodes running, and repeat the request to wait for the change.",
                default
            );
    }

    /// <summary>Has all groups check a change, and adds the first refusal to the default group's plan.</summary>
    internal async Task<MembersPlan> CompletePlanAsync(
        MembersPlan plan,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            timeout = timeout > TimeSpan.Zero ? timeout : requests.DefaultTimeout;
            await new ClusterChange(_routes, plan.Request, timeout, cancellation).PlanAsync();
            return plan;
        }
        catch (MembershipRefusedException refused)
        {
            return plan with { Refusal = refused.Refusal, Why = refused.Message };
        }
    }

    /// <summary>Serves a request with <see cref="MembersRequest.AllGroups"/> on the default group's leader.</summary>
    internal Task<WriteResult> ServeAsync(GroupActor first, MembersRequest request, TimeSpan timeout) =>
        ServeAsync(first, request, timeout, followsLists: false);

    /// <summary>Makes a change that follows the <c>Peers</c> lists, on the default group's leader.</summary>
    internal Task<WriteResult> FollowListsAsync(GroupActor first, MembersRequest request) =>
        ServeAsync(first, request with { AllGroups = true }, requests.DefaultTimeout, followsLists: true);

    private async Task<WriteResult> ServeAsync(
        GroupActor first,
        MembersRequest request,
        TimeSpan timeout,
        bool followsLists
    )
    {
        Instant deadline = runtime.Clock.Now + timeout;
        var change = new ClusterChange(_routes, request, timeout, CancellationToken.None);
        (LogIndex index, MembersRequest? planned) = await change.PlanAsync();
        Interlocked.Increment(ref _serving);
        try
        {
            MembersChanged changed = await RecordAndChangeAsync(first, change.Edits, planned, followsLists, deadline)
                ?? new MembersChanged(index, []);
            Attempt attempt = Begin(first, change.Edits);
            ChangeOutcome outcome = await change.FinishAsync(attempt.Reconciler, changed, async () =>
            {
                await ConcludeAsync(first, attempt, deadline);
                if (!IsLeading(first, attempt) && !change.Edits.All(attempt.Reconciler.IsFinished))
                {
                    throw new UnknownOutcomeException(
                        $"{Self} lost leadership. The next leader continues the membership change.",
                        default
                    );
                }
            });
            return outcome.Encode();
        }
        catch (RejectedException moved) when (moved.Reason == RejectReason.NotLeader)
        {
            // With this reason, a forwarding node asks the next leader itself. It would lose a response that this node
            // relayed, because it closes its connections to a removed node.
            throw new RejectedException(RejectReason.NoLeader, moved.Message, moved.Leader);
        }
        finally
        {
            Interlocked.Decrement(ref _serving);
        }
    }

    /// <summary>Starts a round for any change that no request is waiting for. Sends nothing if there is none.</summary>
    internal void Poll()
    {
        if (
            !Round.IsCompleted
            || runtime.Find(GroupRegistry.First) is not { View: { Removed: null, Leader: not null } view } first
        )
        {
            return;
        }

        if (view.Role == Role.Leader && first.PendingEdits.Length > 0 && Volatile.Read(ref _serving) == 0)
        {
            Round = runtime.RunUntilStopAsync(() => ResumeAsync(first));
        }
        else if (
            dependent is { } id
            && runtime.Find(id) is { View.Removed: not null }
            && view.Membership.Contains(Self)
        )
        {
            // This node was added back to the default group. The dependent group's leader promotes it if it votes.
            Round = runtime.RunUntilStopAsync(() =>
                TryFollowAsync(id, [new PendingEdit(Self, MembershipVerb.AddLearner)], stopping)
            );
        }
    }

    /// <summary>Makes the dependent group follow the default group's members, while this node leads it.</summary>
    /// <param name="id">The dependent group.</param>
    /// <param name="ended">Canceled when this node loses leadership.</param>
    internal async Task FollowAsync(GroupId id, CancellationToken ended)
    {
        while (
            !ended.IsCancellationRequested
            && runtime.Find(id) is { } group
            && runtime.Find(GroupRegistry.First) is { } first
        )
        {
            PendingEdit[] edits = MembershipSteps.ListDifferences(first.View.Membership, group.View.Membership, Self);
            bool isInSync =
                edits.Length == 0 || first.View.Membership.IsJoint || await TryFollowAsync(id, edits, ended);
            await runtime.Clock.Time.PauseAsync(isInSync ? FollowInterval : RetryDelay, ended);
        }
    }

    private async Task<bool> TryFollowAsync(GroupId id, PendingEdit[] edits, CancellationToken cancellation)
    {
        var reconciler = new MembershipReconciler(_routes, edits) { Dependent = id };
        try
        {
            await reconciler.RunRoundAsync(runtime.Clock.Now + RoundTimeout, cancellation);
        }
        catch (OperationCanceledException)
        {
            return false;
        }

        if (edits is [{ IsAddition: true } rejoin] && !reconciler.IsFinished(rejoin))
        {
            runtime.Events?.NotJoined(id, reconciler.DescribePending(edits));
        }

        return edits.All(reconciler.IsFinished);
    }

    private async Task<MembersChanged?> RecordAndChangeAsync(
        GroupActor first,
        PendingEdit[] edits,
        MembersRequest? request,
        bool followsLists,
        Instant deadline
    )
    {
        lock (_gate)
        {
            (_begun, _progress) = (_begun + 1, null);
        }

        try
        {
            try
            {
                await ContextTasks.WhenAllAsync(
                    edits.Select(edit =>
                        LeaderRequests.AnnounceAsync(first, edit.Key, edit.Row, deadline - runtime.Clock.Now)
                    )
                );
            }
            catch (RejectedException full) when (full.Reason == RejectReason.DiskFull)
            {
                // Replacing a node must remain possible. Only this request then drives the change.
            }

            // A scale-down may have made the requested removal first.
            if (request is null && !followsLists)
            {
                await LeaderRequests.OverrideListsAsync(first, edits, deadline - runtime.Clock.Now);
            }

            // Don't forward the change: another leader could erase the record before making the change.
            var local = new Roster(
                async (_, _, left, _) => await requests.ChangeAsync(first, request!, left, followsLists),
                runtime.Clock.Time
            );
            return request is null
                ? null
                : await local.ChangeAsync(
                    request,
                    WaitTime.Clamp(deadline - runtime.Clock.Now),
                    CancellationToken.None
                );
        }
        finally
        {
            lock (_gate)
            {
                _ended++;
            }
        }
    }

    private async Task ResumeAsync(GroupActor first)
    {
        Attempt next = Begin(first, []);
        if (
            _resumed is not { } last
            || (last.Term, last.Ended) != (next.Term, next.Ended)
            || next.Edits.Except(last.Edits).Any()
        )
        {
            _resumed = next;
        }

        await _resumed.Reconciler.RunRoundAsync(runtime.Clock.Now + RoundTimeout, stopping);
        await ConcludeAsync(first, _resumed, runtime.Clock.Now + ClusterRoutes.QueryTimeout);
    }

    private Attempt Begin(GroupActor first, PendingEdit[] requested)
    {
        lock (_gate)
        {
            PendingEdit[] edits = [.. requested.Concat(first.PendingEdits).DistinctBy(static edit => edit.Key)];
            return new Attempt(first.View.Term, _ended, edits, new MembershipReconciler(_routes, edits));
        }
    }

    // Publishes a round's result, and erases the finished edits unless another request has intervened.
    private async Task ConcludeAsync(GroupActor first, Attempt attempt, Instant deadline)
    {
        Task erased;
        lock (_gate)
        {
            if (_begun != attempt.Ended || !IsLeading(first, attempt))
            {
                return;
            }

            _progress = new MembershipProgress(
                attempt.Term,
                attempt.Reconciler.DescribePending(attempt.Edits, runtime.FindDatabase)
            );

            // Submit the writes under the lock, so that they precede the record of any later request.
            erased = ContextTasks.WhenAllAsync(
                attempt
                    .Edits.Intersect(first.PendingEdits)
                    .Where(attempt.Reconciler.IsFinished)
                    .Select(edit => LeaderRequests.AnnounceAsync(first, edit.Key, "", _routes.TimeoutOf(deadline)))
            );
        }

        try
        {
            await erased;
        }
        catch (GraftException)
        {
            // A later round finds nothing left to do, and erases the edits.
        }
    }

    private static bool IsLeading(GroupActor first, Attempt attempt) =>
        first is { IsStopped: false, View: { Role: Role.Leader } view } && view.Term == attempt.Term;

    private sealed record Attempt(Term Term, long Ended, PendingEdit[] Edits, MembershipReconciler Reconciler);

    private sealed record MembershipProgress(Term Term, string Pending);
}
