namespace Graft.Consensus;

/// <summary>The reason why a node knows of no leader, from that node's point of view.</summary>
public enum Leaderlessness : byte
{
    /// <summary>The node knows a leader.</summary>
    None,

    /// <summary>The node stopped after a storage failure.</summary>
    Stopped,

    /// <summary>
    /// The node has no cluster configuration. Bootstrap a new cluster, or add the node to an existing one.
    /// </summary>
    NoMembership,

    /// <summary>
    /// The node has not heard from a leader recently, and cannot become leader because it is a learner, a witness or no
    /// longer a member.
    /// </summary>
    CannotLead,

    /// <summary>
    /// The node lost entries that it may have acknowledged, and does not campaign until those entries are recovered.
    /// </summary>
    Repairing,

    /// <summary>
    /// A disk write has been outstanding for at least an election timeout, or the disk has no space for committed
    /// entries.
    /// </summary>
    DiskStalled,

    /// <summary>
    /// The node is waiting for its election timeout. In a healthy cluster this lasts at most 1.5 election timeouts.
    /// </summary>
    WaitingForTimeout,

    /// <summary>
    /// The node is campaigning and waiting for votes. See <see cref="RaftStatus.LastCampaign"/> for the voters'
    /// replies.
    /// </summary>
    WaitingForVotes,

    /// <summary>
    /// The node's last campaign was rejected. <see cref="RaftStatus.LastCampaign"/> lists the voters and their reasons.
    /// </summary>
    CampaignRefused,

    /// <summary>
    /// The node learned that a committed change removed it, and no longer campaigns (<see cref="RaftCore.Retire"/>).
    /// </summary>
    Removed,

    /// <summary>
    /// The node was recovered from quorum loss and must write a snapshot before becoming leader
    /// (<see cref="RaftCore.AwaitsGap"/>).
    /// </summary>
    AwaitingGap,
}
