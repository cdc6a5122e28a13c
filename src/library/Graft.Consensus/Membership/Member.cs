namespace Graft.Consensus;

/// <summary>One member of a configuration.</summary>
/// <param name="Id">The member's node ID.</param>
/// <param name="Role">
/// The member's role in the incoming configuration, which is the only one unless a change is in progress.
/// </param>
/// <param name="VotesInOutgoing">
/// Whether the member is a voter of the old configuration while a change is in progress.
/// </param>
/// <param name="IsWitness">
/// Whether the member stores entry headers and configurations but no payloads. A witness counts toward a quorum but
/// cannot become leader. This is fixed for the lifetime of the disk: a node that is removed and added again as the
/// other kind rejects replication (<see cref="MessageReason.OtherLogKind"/>) and is never promoted. To store payloads,
/// a former witness needs a new ID and an empty disk.
/// </param>
public readonly record struct Member(NodeId Id, MemberRole Role, bool VotesInOutgoing = false, bool IsWitness = false)
{
    /// <summary>Whether the member is a voter of the incoming or the outgoing configuration.</summary>
    public bool IsVoter => Role == MemberRole.Voter || VotesInOutgoing;

    public override string ToString()
    {
        string role = Role switch
        {
            MemberRole.Voter => "voter",
            MemberRole.Learner => "learner",
            MemberRole.Joining => "joining",
            _ => "leaving",
        };
        return $"{Id}:{role}{(IsWitness ? " witness" : "")}{(VotesInOutgoing ? " (old voter)" : "")}";
    }
}
