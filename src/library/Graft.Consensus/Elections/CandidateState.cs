namespace Graft.Consensus;

/// <summary>The state of one campaign phase, either pre-vote or vote.</summary>
internal sealed class CandidateState
{
    internal CandidateState(bool isPreVote, bool isTransfer, ulong campaign)
    {
        IsPreVote = isPreVote;
        IsTransfer = isTransfer;
        Campaign = campaign;
    }

    internal bool IsPreVote { get; }

    internal bool IsTransfer { get; }

    /// <summary>
    /// The campaign number. Replies echo it, so that late replies to an earlier campaign are ignored.
    /// </summary>
    internal ulong Campaign { get; }

    internal VoteTally Tally { get; } = new();

    /// <summary>
    /// Sequence number of the persist request that makes our own vote durable. The vote counts only after that request
    /// completes.
    /// </summary>
    internal ulong OwnVoteIn { get; set; }

    /// <summary>
    /// When our own vote became durable and the vote requests were sent. No other vote of this campaign is older.
    /// </summary>
    internal Instant AskedAt { get; set; } = Instant.Never;

    /// <summary>When the campaign ends, unless it is lengthened.</summary>
    internal Instant TimesOutAt { get; set; } = Instant.Never;

    /// <summary>Whether a voter has voted for another candidate in this term, so that the vote may be split.</summary>
    internal bool HasRival { get; set; }
}
