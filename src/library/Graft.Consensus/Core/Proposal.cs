namespace Graft.Consensus;

/// <summary>The result of a proposal: the log positions of its entries, or the reason for its rejection.</summary>
/// <remarks>
/// An appended entry is committed when the commit index reaches the entry <em>and</em> the log still contains the same
/// (index, term). If leadership is lost first, the outcome is unknown until that index is committed, with this or
/// another term.
/// </remarks>
/// <param name="Refusal">Why nothing was appended, or <c>None</c> on success.</param>
/// <param name="First">The first appended entry.</param>
/// <param name="Last">The last appended entry.</param>
public readonly record struct Proposal(ProposalRefusal Refusal, EntryId First, EntryId Last)
{
    /// <summary>Whether the entries were appended to the leader's log. They are not committed yet.</summary>
    public bool IsAppended => Refusal == ProposalRefusal.None;

    internal static Proposal Refused(ProposalRefusal refusal) => new(refusal, default, default);
}
