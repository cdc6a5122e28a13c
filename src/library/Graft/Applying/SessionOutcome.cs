using Graft.Consensus;

namespace Graft;

/// <summary>Translates the session table's verdict on an entry that is not applied into the entry's outcome.</summary>
internal static class SessionOutcome
{
    /// <param name="entry">The entry.</param>
    /// <param name="verdict">Any verdict but <see cref="SessionVerdict.Apply"/>.</param>
    /// <param name="earlier">The session's record of the sequence number.</param>
    internal static EntryOutcome Of(EntryId entry, SessionVerdict verdict, in SessionAnswer earlier) =>
        verdict switch
        {
            SessionVerdict.Answered => new EntryOutcome(entry, RejectReason.None, earlier.Index, earlier.Answer)
            {
                EarlierDigest = earlier.RequestDigest,
            },
            SessionVerdict.TooLarge => new EntryOutcome(entry, RejectReason.TooLarge, earlier.Index, default)
            {
                EarlierDigest = earlier.RequestDigest,
            },
            SessionVerdict.Forgotten => new EntryOutcome(entry, RejectReason.AnswerForgotten, entry.Index, default),
            SessionVerdict.Fenced => new EntryOutcome(
                entry,
                Planted.FencedTakenForDone ? RejectReason.None : RejectReason.Fenced,
                entry.Index,
                default
            ),
            _ => new EntryOutcome(entry, RejectReason.SessionExpired, entry.Index, default),
        };
}
