using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// Sends each read to a node that can serve it. Reads have no side effects, so they can be retried on any node.
/// </summary>
internal sealed class ReadCalls(ClientOptions options, Nodes nodes, LeaderCalls leader)
{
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
        byte[] body = call.Encode();
        BackOff pause = nodes.NewBackOff();
        GraftException last = new ReadFailedException(RejectReason.TimedOut, "No node responded.");
        if (!nodes.HasLearned)
        {
            await leader.DiscoverAsync(deadline, cancellation);
        }

        NodeId? only = call.Consistency.Node;
        TimeSpan? unreachableSince = null;
        while (!deadline.IsOver && !nodes.IsDisposed)
        {
            foreach (NodeChannel line in nodes.Candidates(only))
            {
                TimeSpan half = deadline.Left / 2;
                TimeSpan timeout = half > options.AttemptTimeout ? half : options.AttemptTimeout;
                timeout =
                    leader.NoLeaderReason == RejectReason.NoQuorum && options.OutagePatience < timeout
                        ? options.OutagePatience
                        : timeout;
                CallReply reply;
                try
                {
                    reply = await line.CallAsync(
                        CallMethod.Read,
                        options.Group,
                        body,
                        deadline.AttemptTimeout(timeout),
                        cancellation
                    );
                }
                catch (CallException failure)
                {
                    nodes.RecordFailure(line);

                    // If the request was sent, the node was reachable.
                    unreachableSince = failure is CallUnansweredException ? null : unreachableSince;
                    unreachableSince ??= deadline.Elapsed;
                    last = new ReadFailedException(RejectReason.TimedOut, failure.Message);
                    continue;
                }

                if (only is not null && line.Node != only)
                {
                    // This was an unidentified seed that turned out to be a different node.
                    continue;
                }

                unreachableSince = null;
                if (reply.Status == ReplyStatus.Done && ReadReply.TryRead(reply.Body, out QueryResult result))
                {
                    nodes.RecordSuccess(line);
                    return result;
                }

                last = ToException(line, reply);
                if (deadline.IsOver)
                {
                    break;
                }
            }

            unreachableSince ??= deadline.Elapsed;
            if (only is { } requiredNode && deadline.Elapsed - unreachableSince >= options.AttemptTimeout)
            {
                throw new ReadFailedException(
                    RejectReason.NotLeader,
                    $"Only {requiredNode} can serve this read, but that node is unreachable. {last.Message}"
                );
            }

            leader.ThrowIfForeign();
            if (leader.IsOutageTooLong(deadline))
            {
                throw new ReadFailedException(leader.NoLeaderReason, leader.Why);
            }

            if (last is OverloadedException overloaded && overloaded.RetryAfter >= deadline.Left)
            {
                break;
            }

            TimeSpan delay = nodes.NextDelay(pause);
            TimeSpan retryAfter = (last as OverloadedException)?.RetryAfter ?? TimeSpan.Zero;
            await deadline.PauseAsync(retryAfter > delay ? retryAfter : delay, cancellation);

            // All known nodes have been tried, so look for new ones.
            if (!deadline.IsOver)
            {
                await leader.DiscoverAsync(deadline, cancellation);
            }
        }

        throw last;
    }

    private static GraftException ToException(NodeChannel line, CallReply reply)
    {
        if (reply.Status == ReplyStatus.QueryFailed)
        {
            throw new QueryFailedException(Encoding.UTF8.GetString(reply.Body.Span));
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
            RejectReason.Malformed or RejectReason.TooLarge or RejectReason.Unauthorized => throw new RejectedException(
                failure.Reason,
                text
            ),
            RejectReason.Superseded => throw new ReadFailedException(failure.Reason, text),
            RejectReason.Overloaded => new OverloadedException(text, reply.RetryAfter),
            _ => new ReadFailedException(failure.Reason, text),
        };
    }
}
