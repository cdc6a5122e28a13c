namespace Graft.Network;

/// <summary>The outcome of one attempt to send a write.</summary>
/// <remarks>
/// An attempt is known to have had no effect only if the request was never sent or was explicitly rejected by a node.
/// After any other failure, the outcome is unknown (bug I01 in docs/internals/museum.md).
/// </remarks>
internal readonly record struct WriteAttempt
{
    /// <summary>The result, if the write was executed.</summary>
    public WriteResult? Result { get; private init; }

    /// <summary>
    /// The reason that this attempt was rejected, or <see cref="RejectReason.None"/> if there was no rejection.
    /// </summary>
    public RejectReason Reason { get; private init; }

    /// <summary>Whether the failure is permanent: a retry on any node would fail in the same way.</summary>
    public bool IsFinal { get; private init; }

    /// <summary>The leader, if the rejection names one.</summary>
    public Consensus.NodeId? Leader { get; private init; }

    /// <summary>Whether the write may have been executed although no result was received.</summary>
    public bool MayBeDone { get; private init; }

    /// <summary>Whether the write was executed but the result is too large to retrieve.</summary>
    public bool IsAnswerLost => MayBeDone && IsFinal && !IsForgotten;

    /// <summary>
    /// Whether the group no longer remembers the write's sequence number, so the outcome cannot be determined.
    /// </summary>
    public bool IsForgotten { get; private init; }

    /// <summary>The minimum delay before a retry, or zero if none was suggested.</summary>
    public TimeSpan RetryAfter { get; private init; }

    /// <summary>
    /// For a membership change, the reason for the refusal and the index of the configuration at that time.
    /// </summary>
    public (Consensus.MembershipRefusal Refusal, Consensus.LogIndex Index)? Members { get; private init; }

    /// <summary>A message that describes the failure.</summary>
    public string Text { get; private init; }

    /// <summary>
    /// Returns whether a rejection is transient: the node is not the leader or cannot accept the write right now, so a
    /// retry may succeed.
    /// </summary>
    public static bool IsPassing(RejectReason reason) =>
        reason
            is RejectReason.NotLeader
                or RejectReason.NoLeader
                or RejectReason.NoQuorum
                or RejectReason.TimedOut
                or RejectReason.Stopping
                or RejectReason.Superseded
                or RejectReason.ApplyHalted
                or RejectReason.Overloaded
                or RejectReason.Removed;

    /// <summary>Creates an attempt whose request was never sent.</summary>
    public static WriteAttempt NotSent(string why) => new() { Text = why };

    /// <summary>Creates an attempt that was abandoned, and whose request may have been received.</summary>
    public static WriteAttempt Abandoned(string why) => new() { Text = why, MayBeDone = true };

    /// <summary>Awaits a call and classifies the response.</summary>
    /// <param name="from">The name of the called node, for error messages.</param>
    /// <param name="call">The pending call.</param>
    /// <exception cref="OperationCanceledException">The caller canceled the call.</exception>
    public static async ValueTask<WriteAttempt> OfAsync(string from, ValueTask<CallReply> call)
    {
        CallerContext.Leave();
        try
        {
            return Read(from, await call);
        }
        catch (CallNotSentException exception)
        {
            return NotSent(exception.Message);
        }
        catch (CallUnansweredException unanswered)
        {
            return new WriteAttempt { Text = unanswered.Message, MayBeDone = true };
        }
    }

    /// <summary>Creates a successful attempt, for a write that this node executed locally.</summary>
    public static WriteAttempt Done(WriteResult result) => new() { Result = result, Text = "" };

    /// <summary>Creates a rejected attempt, for a write that this node rejected locally.</summary>
    public static WriteAttempt Refused(RejectedException refused)
    {
        ArgumentNullException.ThrowIfNull(refused);
        return new WriteAttempt
        {
            Text = refused.Message,
            Reason = refused.Reason,
            Leader = refused.Leader,
            RetryAfter = (refused as OverloadedException)?.RetryAfter ?? TimeSpan.Zero,
            IsFinal = !IsPassing(refused.Reason),
            Members = refused is MembershipRefusedException members ? (members.Refusal, members.Index) : null,
        };
    }

    private static WriteAttempt Read(string from, CallReply reply)
    {
        switch (reply.Status)
        {
            case ReplyStatus.Done when WriteReply.TryRead(reply.Body, out WriteResult result):
                return Done(result);
            case CallStatus.Overloaded:
                return new WriteAttempt
                {
                    Text = $"{from} is overloaded.",
                    Reason = RejectReason.Overloaded,
                    RetryAfter = reply.RetryAfter,
                };
            case ReplyStatus.Rejected
            or ReplyStatus.Unknown when FailureReply.TryRead(reply.Body.Span, out FailureReply failure):
                return Read(from, reply, failure);
            default:
                return new WriteAttempt
                {
                    Text = $"{from} did not return a valid response (status {reply.Status:x}).",
                    MayBeDone = true,
                };
        }
    }

    private static WriteAttempt Read(string from, CallReply reply, in FailureReply failure)
    {
        if (reply.Status == ReplyStatus.Unknown)
        {
            // A write whose result is too large was executed, and a retry would get the same response.
            return new WriteAttempt
            {
                Text = $"{from}: {failure.Text}",
                MayBeDone = true,
                IsFinal = failure.Reason is RejectReason.TooLarge or RejectReason.AnswerForgotten,
                IsForgotten = failure.Reason == RejectReason.AnswerForgotten,
            };
        }

        return new WriteAttempt
        {
            // A membership refusal has the same message whichever node received the request.
            Text = failure.Members is null ? $"{from}: {failure.Text}" : failure.Text,
            Members = failure.Members,
            Reason = failure.Reason,
            Leader = failure.Leader,
            RetryAfter = reply.RetryAfter,
            IsFinal = !IsPassing(failure.Reason),
        };
    }
}
