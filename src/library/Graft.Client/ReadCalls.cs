using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// Sends each read to a node that can serve it. Reads have no side effects, so they can be retried on any node.
/// </summary>
/// <remarks>
/// The client can't distinguish a slow query from a node that is stuck, so reads are hedged: an overdue attempt keeps
/// running while the next node is tried, and the first result wins.
/// </remarks>
internal sealed class ReadCalls(ClientOptions options, Nodes nodes, LeaderCalls leader)
{
    private const string NoResponse = "No node responded.";

    /// <exception cref="ReadFailedException">
    /// No node served the read in time; or the entry that the read had to observe was lost
    /// (<see cref="RejectReason.Superseded"/>); or the only node that can serve the read has been unreachable for
    /// <see cref="ClientOptions.AttemptTimeout"/> (<see cref="RejectReason.NotLeader"/>).
    /// </exception>
    /// <exception cref="OverloadedException">The last node tried was overloaded.</exception>
    /// <exception cref="QueryFailedException">The application rejected the query.</exception>
    /// <exception cref="RejectedException">
    /// The group rejected the request as invalid or unauthorized, or only nodes of another cluster responded.
    /// </exception>
    internal async ValueTask<QueryResult> ReadAsync(ReadCall call, Deadline deadline, CancellationToken cancellation)
    {
        CallerContext.Leave();
        byte[] body = call.Encode();
        if (deadline.IsOver || nodes.IsDisposed || nodes.FindPreferred(call.Consistency) is not { } line)
        {
            return await RetryAsync(call, body, first: null, deadline, cancellation);
        }

        Task<CallReply> outcome;
        try
        {
            CallReply reply = await AttemptAsync(line, call.IsSql, body, deadline, cancellation);
            if (TryAccept(line, reply, out QueryResult result))
            {
                if (call.Consistency.IsConfirmedByLeader)
                {
                    leader.RecordConfirmedRead(line);
                }

                return result;
            }

            outcome = Task.FromResult(reply);
        }
        catch (CallException failure)
        {
            outcome = Task.FromException<CallReply>(failure);
        }

        return await RetryAsync(call, body, new Attempt(line, outcome), deadline, cancellation);
    }

    // Tries the nodes in turn, beginning with the evaluation of the attempt that has already failed, if any.
    private async ValueTask<QueryResult> RetryAsync(
        ReadCall call,
        byte[] body,
        Attempt? first,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        BackOff pause = nodes.NewBackOff();
        bool hasDiscovered = !nodes.HasLearned && await leader.DiscoverAsync(deadline, cancellation) is not null;
        NodeId? only = call.Consistency.Node;
        TimeSpan? unreachableSince = null;
        GraftException? last = null;
        string? nodeError = null;

        // The nodes whose latest attempt ran out of time.
        List<NodeChannel>? slow = null;
        OverdueReads? overdue = null;
        CancellationToken ended = cancellation;
        try
        {
            while (first is not null || (!deadline.IsOver && !nodes.IsDisposed))
            {
                foreach (NodeChannel line in ListCandidates(call.Consistency, first?.Line))
                {
                    if (overdue?.IsRunningOn(line) == true || (last is not null && deadline.IsOver))
                    {
                        continue;
                    }

                    CallReply reply;
                    try
                    {
                        (Attempt? made, first) = (first, null);
                        reply = made is null
                            ? await AttemptAsync(line, call.IsSql, body, deadline, ended)
                            : await made.Outcome;
                    }
                    catch (CallException failure)
                    {
                        nodes.RecordFailure(line);
                        nodes.RecordFailedRead(line);
                        last = new ReadFailedException(RejectReason.TimedOut, failure.Message);
                        unreachableSince ??= deadline.Elapsed;
                        if (failure is CallUnansweredException unanswered)
                        {
                            // The request was sent, so the node was reachable.
                            unreachableSince = deadline.Elapsed;
                            SetSlow(ref slow, line, line.IsOpen);
                            if (unanswered.KeepWaiting is { } keepWaiting)
                            {
                                overdue ??= new OverdueReads(EndsRead(only), cancellation);
                                overdue.Add(line, keepWaiting);
                                ended = overdue.Ended;
                            }
                        }

                        continue;
                    }

                    if (only is not null && line.Node != only)
                    {
                        // This was an unidentified seed that turned out to be a different node.
                        continue;
                    }

                    unreachableSince = null;
                    if (TryAccept(line, reply, out QueryResult result))
                    {
                        return result;
                    }

                    last = ToException(line, reply);
                    if (!IsRetryable(last))
                    {
                        throw last;
                    }

                    nodes.RecordFailedRead(line);
                    bool isExpired = reply.Status == CallStatus.DeadlineExceeded;
                    nodeError = isExpired ? nodeError : last.Message;
                    isExpired |=
                        reply.Status == ReplyStatus.NotRead
                        && last is ReadFailedException { Reason: RejectReason.TimedOut };
                    SetSlow(ref slow, line, isExpired);
                }

                bool isWaiting = overdue?.IsRunning == true || (deadline.IsOver && FindConnected(slow) is not null);
                unreachableSince = isWaiting ? null : unreachableSince ?? deadline.Elapsed;
                if (only is { } requiredNode && deadline.Elapsed - unreachableSince >= options.AttemptTimeout)
                {
                    throw new ReadFailedException(
                        RejectReason.NotLeader,
                        $"Only {requiredNode} can serve this read, but that node is unreachable. "
                            + (last?.Message ?? NoResponse)
                    );
                }

                // Don't abandon a running attempt because of an outage that an earlier call found, or that doesn't
                // affect this read.
                bool lacksQuorum =
                    hasDiscovered
                    && leader.NoLeaderReason == RejectReason.NoQuorum
                    && call.Consistency.Kind != ReadConsistencyKind.Local;
                leader.ThrowIfForeign();
                if (leader.IsOutageTooLong(deadline) && (!isWaiting || lacksQuorum))
                {
                    throw new ReadFailedException(leader.NoLeaderReason, leader.Why);
                }

                if (!isWaiting && last is OverloadedException overloaded && overloaded.RetryAfter >= deadline.Left)
                {
                    break;
                }

                TimeSpan delay = nodes.NextDelay(pause);
                TimeSpan retryAfter = (last as OverloadedException)?.RetryAfter ?? TimeSpan.Zero;
                await deadline.PauseAsync(retryAfter > delay ? retryAfter : delay, ended);

                // All known nodes have been tried, so look for new ones.
                if (!deadline.IsOver)
                {
                    hasDiscovered |= await leader.DiscoverAsync(deadline, ended) is not null;
                }
            }

            throw deadline.IsOver && FindConnected(slow) is { } slowNode
                ? CreateTimeoutError(call, deadline, slowNode, nodeError)
                : last ?? new ReadFailedException(RejectReason.TimedOut, NoResponse);
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or GraftException && overdue?.Final is var (line, reply))
        {
            return TryAccept(line, reply, out QueryResult result) ? result : throw ToException(line, reply);
        }
        catch (OperationCanceledException) when (overdue is not null)
        {
            // Report the caller's token instead of the linked one.
            throw new OperationCanceledException(cancellation);
        }
        finally
        {
            if (overdue is not null)
            {
                await overdue.DisposeAsync();
            }
        }
    }

    private NodeChannel[] ListCandidates(ReadConsistency consistency, NodeChannel? first)
    {
        NodeChannel[] all = nodes.Candidates(consistency);
        return first is null ? all : [first, .. all.Where(line => line != first)];
    }

    private ValueTask<CallReply> AttemptAsync(
        NodeChannel line,
        bool isSql,
        byte[] body,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        TimeSpan left = deadline.AttemptTimeout(TimeSpan.MaxValue);
        TimeSpan timeout = left / 2 > options.AttemptTimeout ? left / 2 : options.AttemptTimeout;
        if (leader.NoLeaderReason == RejectReason.NoQuorum && options.OutagePatience < timeout)
        {
            timeout = deadline.AttemptTimeout(options.OutagePatience);
        }

        timeout = timeout < left ? timeout : left;
        return line.ReadAsync(isSql, body, timeout, extension: left - timeout, cancellation);
    }

    private bool TryAccept(NodeChannel line, CallReply reply, out QueryResult result)
    {
        result = default;
        if (reply.Status != ReplyStatus.Done || !ReadReply.TryRead(reply.Body, out result))
        {
            return false;
        }

        nodes.RecordSuccess(line);
        return true;
    }

    private Func<NodeChannel, CallReply, bool> EndsRead(NodeId? only) =>
        (line, reply) =>
            (only is null || line.Node == only)
            && (
                reply.Status == ReplyStatus.Done
                    ? ReadReply.TryRead(reply.Body, out _)
                    : !IsRetryable(ToException(line, reply))
            );

    private static bool IsRetryable(GraftException error) =>
        error is OverloadedException or ReadFailedException { Reason: not RejectReason.Superseded };

    private static void SetSlow(ref List<NodeChannel>? slow, NodeChannel line, bool isSlow)
    {
        if (!isSlow)
        {
            slow?.Remove(line);
        }
        else if (slow?.Contains(line) != true)
        {
            (slow ??= []).Add(line);
        }
    }

    private static NodeChannel? FindConnected(List<NodeChannel>? lines) => lines?.Find(static line => line.IsOpen);

    private static ReadFailedException CreateTimeoutError(
        ReadCall call,
        Deadline deadline,
        NodeChannel line,
        string? nodeError
    )
    {
        string seconds = deadline.Allowed.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
        string error = $"The read timed out after {seconds} s waiting for {line.Name}.";
        string detail = nodeError is null ? "" : $" Last error: {nodeError}";
        string advice = call.Query is null
            ? "Check the cluster's health."
            : "If the query is slow, increase the timeout or optimize the query. Otherwise check the cluster's health.";
        return new ReadFailedException(RejectReason.TimedOut, $"{error} {advice}{detail}")
        {
            UnfinishedLevel = call.Consistency.Kind,
            LastError = error + detail,
        };
    }

    private GraftException ToException(NodeChannel line, CallReply reply)
    {
        if (reply.Status == ReplyStatus.QueryFailed)
        {
            return new QueryFailedException(Encoding.UTF8.GetString(reply.Body.Span));
        }

        if (reply.Status == CallStatus.Overloaded)
        {
            return new OverloadedException($"{line.Name} is overloaded.", reply.RetryAfter);
        }

        if (
            reply.Status is not (ReplyStatus.NotRead or ReplyStatus.Rejected)
            || !FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
        )
        {
            return new ReadFailedException(
                RejectReason.TimedOut,
                $"{line.Name} failed to serve the read (status {reply.Status:x})."
            );
        }

        string text = $"{line.Name}: {failure.Text}";
        return failure.Reason switch
        {
            RejectReason.Malformed or RejectReason.TooLarge or RejectReason.Unauthorized => new RejectedException(
                failure.Reason,
                text
            ),
            RejectReason.Overloaded => new OverloadedException(text, reply.RetryAfter),
            _ when nodes.Group.RecordRejection(failure.Reason) => new RejectedException(failure.Reason, text),
            _ => new ReadFailedException(failure.Reason, text),
        };
    }

    private sealed record Attempt(NodeChannel Line, Task<CallReply> Outcome);
}
