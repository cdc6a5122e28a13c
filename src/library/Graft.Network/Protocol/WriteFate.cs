namespace Graft.Network;

/// <summary>Tracks the overall outcome of a write across its attempts.</summary>
/// <remarks>
/// (F1) Once an attempt may have been executed, a later rejection does not prove that the write had no effect, because
/// that rejection covers only the later attempt. The exceptions are <see cref="RejectReason.Fenced"/> and
/// <see cref="RejectReason.KeyReused"/>: the log has used up the sequence number, which covers all attempts.
/// <para>
/// (F2) A write without a sequence number is not resent once it may have been executed. A write with one is resent
/// under the same number.
/// </para>
/// </remarks>
/// <param name="nothing">The message to report if no attempt has been made.</param>
/// <param name="mayBeDone">
/// Whether another sender has already attempted the write under the same sequence number.
/// </param>
internal sealed class WriteFate(string nothing, bool mayBeDone = false)
{
    /// <summary>Whether any attempt may have been executed.</summary>
    public bool MayBeDone { get; private set; } = mayBeDone;

    /// <summary>Gets the most recent attempt.</summary>
    public WriteAttempt Last { get; private set; } = WriteAttempt.NotSent(nothing);

    /// <summary>Records a failed attempt and decides whether the write may be retried.</summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="write">Identifies the write. A session of zero means that the write has no sequence number.</param>
    /// <returns>The exception to fail the write with, or null if the write may be retried.</returns>
    public GraftException? Judge(in WriteAttempt attempt, in WriteId write)
    {
        MayBeDone = attempt.MayBeDone || (MayBeDone && !Planted.LaterRefusalCounts);
        Last = attempt;
        if (attempt.Reason is RejectReason.Fenced or RejectReason.KeyReused)
        {
            return Refused();
        }

        if (MayBeDone && !(Planted.ExpiredMeansNotDone && attempt.Reason == RejectReason.SessionExpired))
        {
            return attempt.IsFinal || write.Session == 0 ? Unknown(write) : null;
        }

        return attempt.IsFinal ? Refused() : null;
    }

    /// <summary>Returns the exception for a write that will not be retried any more.</summary>
    /// <param name="group">The write's group.</param>
    /// <param name="write">Identifies the write.</param>
    public GraftException GiveUp(Consensus.GroupId group, in WriteId write)
    {
        if (MayBeDone)
        {
            return Unknown(write);
        }

        if (Last.Members is not null)
        {
            return Refused();
        }

        string text = $"No leader of {group} accepted the command before the timeout. {Last.Text}";
        return Last.Reason == RejectReason.Overloaded
            ? new OverloadedException(text, Last.RetryAfter)
            : new RejectedException(
                Last.Reason == RejectReason.None ? RejectReason.NoLeader : Last.Reason,
                text,
                Last.Leader
            )
            {
                LastError = Last.Text,
            };
    }

    private RejectedException Refused() =>
        Last.Members is { } members
            ? new MembershipRefusedException(members.Refusal, Last.Text, members.Index, Last.Leader)
            : new RejectedException(Last.Reason, Last.Text, Last.Leader);

    private UnknownOutcomeException Unknown(in WriteId write) =>
        new(Last.IsAnswerLost ? Last.Text : $"The outcome of the command is unknown. {Last.Text}", write)
        {
            IsAnswerLost = Last.IsAnswerLost,
            IsForgotten = Last.IsForgotten,
        };
}
