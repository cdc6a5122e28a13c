namespace Graft.Consensus;

/// <summary>The result of proposing a membership change: its log entry, or the reason for its rejection.</summary>
/// <param name="Refusal">The reason for the rejection, or <c>None</c> if the entry was appended.</param>
/// <param name="Entry">
/// The configuration entry, which may be joint. The change is complete when the configuration is committed and no
/// longer joint.
/// </param>
public readonly record struct MembershipProposal(MembershipRefusal Refusal, EntryId Entry)
{
    /// <summary>Whether the change was started.</summary>
    public bool IsAppended => Refusal == MembershipRefusal.None;
}
