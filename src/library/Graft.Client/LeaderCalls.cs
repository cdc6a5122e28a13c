using Graft.Network;

namespace Graft.Client;

/// <summary>
/// Discovers the leader and sends requests to that node, retrying until the outcome is known or the deadline passes.
/// </summary>
internal sealed class LeaderCalls(ClientOptions options, TimeProvider time, Nodes nodes)
{
    /// <summary>
    /// The number of consecutive redirects that are followed without a delay. More redirects mean that the nodes
    /// disagree about the leader (known bug L09 in docs/internals/museum.md).
    /// </summary>
    private const int RedirectsMax = 3;

    // A client that reads less often than this would gain less than a connection to the leader costs.
    private const int ReadsPerCheck = 8;

    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly PerCallMode<SharedRun<Discovery>> _discovering = new(static () => new());
    private int _confirmedReads;
    private long _nextCheckAt = long.MinValue;

    /// <summary>The reason that the last failed discovery found no leader, for use in error messages.</summary>
    internal string Why { get; private set; } = "No node has responded yet.";

    /// <summary>
    /// Why the last discovery found no leader: <see cref="RejectReason.NoQuorum"/> if a member reports that none can be
    /// elected, <see cref="RejectReason.TimedOut"/> if no node was reachable, or <see cref="RejectReason.NoLeader"/> if
    /// there may soon be one. None before the first discovery and while a leader is known.
    /// </summary>
    internal RejectReason NoLeaderReason { get; private set; }

    /// <summary>Sends a call to the leader.</summary>
    /// <param name="method">The RPC method.</param>
    /// <param name="body">
    /// Creates the request body. The argument is true if the request goes directly to the leader.
    /// </param>
    /// <param name="name">
    /// Identifies the write. Without a session, a request that may have taken effect is not resent.
    /// </param>
    /// <param name="attemptTimeout">The timeout for the first attempt.</param>
    /// <param name="deadline">The deadline for all attempts together.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="RejectedException">The request had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The request may have taken effect.</exception>
    internal async ValueTask<WriteResult> SendAsync(
        ushort method,
        Func<bool, byte[]> body,
        WriteId name,
        TimeSpan attemptTimeout,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        var fate = new WriteFate(Why);
        BackOff pause = nodes.NewBackOff();
        int redirects = 0;
        while (!deadline.IsOver && !nodes.IsDisposed)
        {
            LeaderRoute? route = await FindAsync(fate, name, deadline, cancellation);
            if (route is null)
            {
                ThrowIfForeign(fate);
                fate.Judge(
                    NoLeaderReason == RejectReason.NoQuorum
                        ? WriteAttempt.Refused(new RejectedException(NoLeaderReason, Why))
                        : WriteAttempt.NotSent(Why),
                    name
                );
                if (IsOutageTooLong(deadline))
                {
                    break;
                }

                await deadline.PauseAsync(nodes.NextDelay(pause), cancellation);
                continue;
            }

            NodeChannel line = route.Line;
            TimeSpan sentAt = deadline.Elapsed;
            WriteAttempt attempt = await WriteAttempt.OfAsync(
                line.Name,
                line.CallAsync(method, body(route.IsDirect), deadline.AttemptTimeout(attemptTimeout), cancellation)
            );
            if (attempt.Result is { } result)
            {
                nodes.RecordSuccess(line);
                return result;
            }

            if (fate.Judge(attempt, name) is { } end)
            {
                nodes.Group.RecordRejection(attempt.Reason);
                throw end;
            }

            attemptTimeout = AttemptTimeouts.After(attemptTimeout, deadline.Elapsed - sentAt);
            if (attempt.Reason != RejectReason.Overloaded)
            {
                nodes.NotLeader(line);
            }

            bool isRedirected = attempt.Leader is { } leader && leader != line.Node && nodes.Redirect(leader);
            if (isRedirected && ++redirects <= RedirectsMax)
            {
                continue;
            }

            if (attempt.RetryAfter >= deadline.Left)
            {
                break;
            }

            redirects = 0;
            TimeSpan delay = nodes.NextDelay(pause);
            await deadline.PauseAsync(attempt.RetryAfter > delay ? attempt.RetryAfter : delay, cancellation);
        }

        throw fate.GiveUp(nodes.Group.Id, name);
    }

    /// <summary>
    /// Queries the nodes one at a time until one of them names a leader that this client can try directly.
    /// </summary>
    /// <returns>Null if the deadline passed first.</returns>
    /// <exception cref="RejectedException">The named database doesn't exist.</exception>
    internal async ValueTask<Discovery?> DiscoverAsync(Deadline deadline, CancellationToken cancellation)
    {
        try
        {
            Discovery found = await _discovering
                .Current.JoinAsync(DiscoverOnceAsync)
                .WaitAsync(deadline.Left, time, cancellation);
            return found.NotFound is { } text ? throw new RejectedException(RejectReason.NoSuchGroup, text) : found;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>
    /// Records a read that the leader has confirmed, and occasionally checks in the background which node is the
    /// leader. Followers serve reads without a redirect, so a client that only reads would never notice a new leader.
    /// </summary>
    /// <param name="line">The node that served the read.</param>
    internal void RecordConfirmedRead(NodeChannel line)
    {
        if (Interlocked.Increment(ref _confirmedReads) % ReadsPerCheck != 0)
        {
            return;
        }

        (long now, long due) = (time.GetTimestamp(), Volatile.Read(ref _nextCheckAt));
        long next = now + (long)(CheckInterval.TotalSeconds * time.TimestampFrequency);
        if (now >= due && Interlocked.CompareExchange(ref _nextCheckAt, next, due) == due)
        {
            using BlockingContext.Scope scope = BlockingContext.Share();
            _ = ConnectToLeaderAsync(line);
        }
    }

    /// <summary>
    /// Whether a call should stop retrying because an outage has lasted longer than the configured limit.
    /// </summary>
    internal bool IsOutageTooLong(Deadline deadline) =>
        NoLeaderReason is RejectReason.NoQuorum or RejectReason.TimedOut && deadline.Elapsed >= options.OutagePatience;

    /// <exception cref="RejectedException">
    /// All reachable nodes belong to another cluster, run an unsupported release, or reject this client's credential.
    /// </exception>
    /// <exception cref="GraftException">The TLS settings match no node's.</exception>
    internal void ThrowIfForeign(WriteFate? fate = null)
    {
        if (fate is { MayBeDone: true })
        {
            return;
        }

        if (nodes.FindRejection() is { } foreign)
        {
            throw foreign;
        }

        if (nodes.FindTlsMismatch() is { } mismatch)
        {
            // Callers get the same type and reason as when no node is reachable until the deadline.
            (string cause, string remedy) = options.TlsAdvice.Explain(mismatch);
            string errors = string.Join(' ', nodes.Failures().Select(static error => error.Message));
            string message = $"{char.ToUpperInvariant(cause[0])}{cause[1..]}: {remedy}. {errors}";
            throw fate is null
                ? new ReadFailedException(RejectReason.TimedOut, message) { LastError = errors, IsTlsMismatch = true }
                : new RejectedException(RejectReason.TimedOut, message) { LastError = errors, IsTlsMismatch = true };
        }
    }

    private async ValueTask<LeaderRoute?> FindAsync(
        WriteFate fate,
        WriteId name,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        try
        {
            return nodes.Leader is { } leader
                ? new LeaderRoute(leader, IsDirect: true)
                : (await DiscoverAsync(deadline, cancellation))?.Route;
        }
        catch (RejectedException dropped)
        {
            // An earlier attempt may have been applied before the drop.
            throw fate.Judge(WriteAttempt.Refused(dropped), name)!;
        }
    }

    private async Task ConnectToLeaderAsync(NodeChannel line)
    {
        if (
            (await DescribeAsync(line)).Info is { } info
            && nodes.Learn(info)
            && nodes.Leader is { IsOpen: false } leader
        )
        {
            await DescribeAsync(leader);
        }
    }

    private async Task<Discovery> DiscoverOnceAsync()
    {
        // Yield, so that discovery doesn't run under the lock that joining callers take.
        await Task.Yield();
        GroupInfo? best = null;
        LeaderRoute? indirectRoute = null;
        NodeChannel? leaderless = null;
        List<string> errors = [];
        foreach (NodeChannel line in nodes.Candidates())
        {
            (GroupInfo? response, RejectReason reason, string error) = await DescribeAsync(line);
            if (nodes.Group.RecordRejection(reason))
            {
                return new Discovery(null, null) { NotFound = error };
            }

            if (response is not { } info)
            {
                errors.Add(error);
                continue;
            }

            best = best is null || info.Term > best.Term ? info : best;
            if (!nodes.Learn(info))
            {
                leaderless = line;
                continue;
            }

            if (nodes.Leader is { } leader)
            {
                NoLeaderReason = RejectReason.None;
                return new Discovery(info, new LeaderRoute(leader, IsDirect: true));
            }

            // We can't reach the leader directly, but this node may be able to.
            indirectRoute ??= new LeaderRoute(line, IsDirect: false);
        }

        if (best is null)
        {
            nodes.RestoreSeeds();
        }

        if (indirectRoute is not null)
        {
            NoLeaderReason = RejectReason.None;
        }
        else if (leaderless is not null)
        {
            (NoLeaderReason, Why) = await QueryReasonAsync(leaderless);
        }
        else if (errors.Count > 0)
        {
            // Include the last errors of nodes that are in back-off, because they still apply.
            (NoLeaderReason, Why) = (
                RejectReason.TimedOut,
                string.Join(
                    " ",
                    nodes.Failures() is { Length: > 0 } all ? all.Select(static error => error.Message) : errors
                )
            );
        }

        return new Discovery(best, indirectRoute);
    }

    private async ValueTask<(RejectReason Lack, string Why)> QueryReasonAsync(NodeChannel line)
    {
        string unknown = $"{line.Name} has no known leader for {nodes.Group}.";
        try
        {
            CallReply reply = await line.CallAsync(CallMethod.Ready, default, DescribeTimeout, CancellationToken.None);
            return
                reply.Status == ReplyStatus.NotRead && FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
                ? (failure.Reason, $"{unknown} {failure.Text}")
                : (RejectReason.NoLeader, unknown);
        }
        catch (CallException)
        {
            return (RejectReason.NoLeader, unknown);
        }
    }

    private async ValueTask<(GroupInfo? Info, RejectReason Reason, string Why)> DescribeAsync(NodeChannel line)
    {
        string error;
        RejectReason reason;
        try
        {
            CallReply reply = await line.CallAsync(
                CallMethod.Describe,
                default,
                DescribeTimeout,
                CancellationToken.None
            );
            if (reply.Status == ReplyStatus.Done && GroupInfo.TryRead(reply.Body.Span) is { } info)
            {
                return (info, RejectReason.None, "");
            }

            error = FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
                ? $"{line.Name}: {failure.Text}"
                : $"{line.Name} failed to describe {nodes.Group} (status {reply.Status:x}).";
            reason = failure.Reason;
        }
        catch (CallException failure)
        {
            (reason, error) = line.Refusal is (HelloRefusal.NoSuchGroup, var text)
                ? (RejectReason.NoSuchGroup, text)
                : (RejectReason.None, failure.Message);
        }

        nodes.RecordFailure(line);
        return (null, reason, error);
    }
}
