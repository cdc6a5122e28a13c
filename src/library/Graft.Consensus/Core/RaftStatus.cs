using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Graft.Consensus;

/// <summary>
/// The status of a core at one point in time: the leader, the reason if there is none, and which members are behind.
/// </summary>
public sealed record RaftStatus
{
    // Older rejections are not relevant to current problems.
    private static readonly TimeSpan RefusalsRecent = TimeSpan.FromMinutes(1);

    /// <summary>The node that this status describes.</summary>
    public required NodeId Node { get; init; }

    /// <summary>The node's role in its current term.</summary>
    public required Role Role { get; init; }

    /// <summary>The highest term that the node has seen.</summary>
    public required Term Term { get; init; }

    /// <summary>The leader of the current term, or null if unknown.</summary>
    public required NodeId? Leader { get; init; }

    /// <summary>The candidate that the node voted for in the current term, or null.</summary>
    public required NodeId? VotedFor { get; init; }

    /// <summary>Why the node knows of no leader, or <c>None</c> if it knows one.</summary>
    public required Leaderlessness WhyNoLeader { get; init; }

    /// <summary>Whether the log stores payloads. A node that stores only headers cannot become leader.</summary>
    public required LogKind LogKind { get; init; }

    /// <summary>The last entry removed by compaction, or zero if there is none.</summary>
    public required EntryId LogStart { get; init; }

    /// <summary>The last entry in the log, durable or not.</summary>
    public required EntryId LogEnd { get; init; }

    /// <summary>The highest index that is durable on the node.</summary>
    public required LogIndex Durable { get; init; }

    /// <summary>
    /// The highest index that the node knows to be committed. The cluster's commit index may be higher.
    /// </summary>
    public required LogIndex Commit { get; init; }

    /// <summary>The effective configuration: the last one in the node's log, committed or not.</summary>
    public required Membership Membership { get; init; }

    /// <summary>
    /// The index of the effective configuration. A membership change must specify this as the expected index.
    /// </summary>
    public required LogIndex MembershipIndex { get; init; }

    /// <summary>Whether a membership change is in progress: the configuration is uncommitted or joint.</summary>
    public required bool IsMembershipChanging { get; init; }

    /// <summary>The node's last campaign, or null if it has not campaigned since it started.</summary>
    public required CampaignReport? LastCampaign { get; init; }

    /// <summary>The replication status of every member. Empty if the node is not the leader.</summary>
    public required ImmutableArray<MemberStatus> Members { get; init; }

    /// <summary>When the leader's read lease expires, or null if it has no lease.</summary>
    public required Instant? LeaseUntil { get; init; }

    /// <summary>The target of the leadership transfer in progress, or null.</summary>
    public required NodeId? TransferTarget { get; init; }

    /// <summary>The number of reads waiting for confirmation on this node.</summary>
    public required int ReadsPending { get; init; }

    /// <summary>
    /// Whether the node is recovering lost entries that it may have acknowledged. During the repair the node doesn't
    /// campaign, and votes only for candidates known to have those entries.
    /// </summary>
    public required bool IsRepairing { get; init; }

    /// <summary>
    /// Whether the term was lost along with the log. The node counts toward no commit and confirms no read until the
    /// log is recovered and enough other voters have reported their terms.
    /// </summary>
    public bool IsTermUnknown { get; init; }

    /// <summary>Whether the group is quiesced: idle, and neither sending nor expecting heartbeats.</summary>
    public required bool IsResting { get; init; }

    /// <summary>
    /// How long writes have waited for free space, or for the disk to complete any of them. Zero if there are none.
    /// </summary>
    public required TimeSpan DiskOwesFor { get; init; }

    /// <summary>
    /// The index above which only one voter stores the payloads, because a witness stood in for another. Null if the
    /// leader knows of no such entry.
    /// </summary>
    public required LogIndex? SingleCopyAbove { get; init; }

    /// <summary>
    /// The under-replicated entries of a group with witnesses. Null if the leader knows of none, or the node is not the
    /// leader.
    /// </summary>
    public CopyShortage? CopyShortage { get; init; }

    /// <summary>Counts of rejected messages, by reason. <see cref="StepOutcome.Stale"/> is routine.</summary>
    public required ImmutableArray<RefusalCount> Refusals { get; init; }

    /// <summary>Describes the status in sentences for an operator, most urgent first.</summary>
    public string Explain()
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{Node} {DescribeLeader()}");
        if (IsTermUnknown && Leader is not null)
        {
            text.Append(
                " This node lost its log, and does not count toward the quorum for writes or reads until the log is "
                    + "recovered and enough other voters have responded. "
                    + "If this persists, start or reconnect the missing voters."
            );
        }

        if (DiskOwesFor > TimeSpan.Zero)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $" A disk write has been pending for {DiskOwesFor.TotalMilliseconds:0} ms."
            );
        }

        if (TransferTarget is { } target)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $" Leadership is being transferred to {target}; writes are paused."
            );
        }

        foreach (MemberStatus member in Members)
        {
            AppendMember(text, member);
        }

        // Only the leader knows for sure whether a change is complete. The other nodes learn of the commit with the
        // next message.
        if (IsMembershipChanging && (Leader == Node || Membership.IsJoint))
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $" A membership change is in progress (configuration at index {MembershipIndex})."
            );
        }

        if (CopyShortage is { } shortage)
        {
            text.Append(' ').Append(shortage.Explain());
        }

        foreach (RefusalCount refusal in Refusals)
        {
            if (
                refusal.LastAgo <= RefusalsRecent
                && refusal.Reason is not (StepOutcome.Stale or StepOutcome.OtherIncarnation)
            )
            {
                text.Append(
                    CultureInfo.InvariantCulture,
                    $" Rejected {refusal.Count} message(s) as {refusal.Reason}, most recently from {refusal.LastFrom}."
                );
            }
        }

        return text.ToString();
    }

    private string DescribeLeader() =>
        WhyNoLeader switch
        {
            Leaderlessness.None when Leader == Node => $"is the leader in term {Term.Value}.",
            Leaderlessness.None => $"is a follower of {Leader} in term {Term.Value}.",
            Leaderlessness.Stopped =>
                "has stopped after a storage failure. Replace the disk or the log, then restart the node.",
            Leaderlessness.NoMembership =>
                "is not a member of a cluster yet. Bootstrap a new cluster, or add the node to an existing one.",
            Leaderlessness.CannotLead =>
                "has no leader and cannot become one, because it is a learner, a witness or no longer a member.",
            Leaderlessness.Removed => "was removed by a membership change and no longer campaigns. Stop the node; "
                + "its data directory can then be deleted.",
            Leaderlessness.AwaitingGap =>
                "was recovered from quorum loss, and will become the leader after writing a snapshot.",
            Leaderlessness.Repairing =>
                "lost log entries that it may have acknowledged, and is waiting for a leader to resend them.",
            Leaderlessness.DiskStalled =>
                "has no leader and is not campaigning, because its disk is stalled or has no space for "
                    + "committed entries.",
            Leaderlessness.WaitingForTimeout =>
                $"has no leader in term {Term.Value}, and will campaign when the election timeout expires.",
            Leaderlessness.WaitingForVotes =>
                $"is campaigning for term {LastCampaign?.Term.Value}; {DescribeCampaign()}",
            _ => $"did not win the election for term {LastCampaign?.Term.Value}; {DescribeCampaign()}",
        };

    private string DescribeCampaign()
    {
        if (LastCampaign is not { Answers.IsEmpty: false } campaign)
        {
            return "no voter has responded.";
        }

        return string.Join(
                ", ",
                campaign.Answers.Select(reply =>
                    reply.Reason == MessageReason.None
                        ? $"{reply.Voter} granted its vote"
                        : $"{reply.Voter} rejected the request ({reply.Reason})"
                )
            ) + ".";
    }

    private static void AppendMember(StringBuilder text, MemberStatus member)
    {
        NodeId id = member.Member.Id;
        string? problem = member.State switch
        {
            ProgressState.Suspect =>
                "no longer has entries that it acknowledged: the disk was rolled back or lost fsynced data. "
                    + "Remove the member, then add it again with an empty data directory.",
            ProgressState.Unfit when member.Member.IsWitness =>
                "is configured as a witness but was previously a full member. "
                    + "Remove the member, then add it again with a new ID and an empty data directory.",
            ProgressState.Unfit => "was previously a witness, so its log has no payloads. "
                + "Remove the member, then add it again with a new ID and an empty data directory.",
            _ when member.IsSilent => $"has not responded for "
                + $"{member.SilentFor.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture)} ms.",
            ProgressState.Snapshot =>
                $"is downloading snapshot {member.SnapshotOffered} ({member.SnapshotBytes} bytes so far).",
            _ when member.IsTooSlow =>
                $"is not catching up: still {member.Lag} entries behind after {CatchUp.RoundsMax} rounds.",
            ProgressState.Probe when member.Incarnation == Incarnation.Unknown => "has not responded in this term.",
            ProgressState.Probe =>
                $"is being probed to find where its log matches the leader's ({member.Lag} entries behind).",
            _ => null,
        };
        if (problem is not null)
        {
            text.Append(CultureInfo.InvariantCulture, $" {id} {problem}");
        }
    }
}
