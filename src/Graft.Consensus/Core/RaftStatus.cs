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

    /// <summary>The index of the effective configuration. A membership change compares against it.</summary>
    public required LogIndex MembershipIndex { get; init; }

    /// <summary>Whether a membership change is in progress: the configuration is uncommitted or joint.</summary>
    public required bool IsMembershipChanging { get; init; }

    /// <summary>The node's last campaign, or null if it has never campaigned.</summary>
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
    /// Whether the node is recovering lost entries that it may have acknowledged. Until then it doesn't campaign, and
    /// restricts its votes.
    /// </summary>
    public required bool IsRepairing { get; init; }

    /// <summary>
    /// Whether the node lost its term along with its log. It counts towards no commit and confirms no read until it has
    /// recovered the log and enough other voters have reported their terms.
    /// </summary>
    public bool IsTermUnknown { get; init; }

    /// <summary>Whether the group is quiesced: it is idle, and neither sends nor expects heartbeats.</summary>
    public required bool IsResting { get; init; }

    /// <summary>The age of the oldest outstanding disk write, or zero if there is none.</summary>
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
                " It has lost its log: it counts for no write and no read until it has the log again and enough other voters have answered it. "
                    + "If this lasts, bring back the voters that are missing."
            );
        }

        if (DiskOwesFor > TimeSpan.Zero)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $" Its disk has owed an answer for {DiskOwesFor.TotalMilliseconds:0} ms."
            );
        }

        if (TransferTarget is { } target)
        {
            text.Append(CultureInfo.InvariantCulture, $" Leadership is being handed to {target}; writes wait.");
        }

        foreach (MemberStatus member in Members)
        {
            AppendMember(text, member);
        }

        // Only the leader knows for sure whether a change is complete. The others learn of the commit with the next
        // message.
        if (IsMembershipChanging && (Leader == Node || Membership.IsJoint))
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $" A change of members is in progress since index {MembershipIndex}."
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
                    $" {refusal.Count} messages were refused as {refusal.Reason}, the last from {refusal.LastFrom}."
                );
            }
        }

        return text.ToString();
    }

    private string DescribeLeader() =>
        WhyNoLeader switch
        {
            Leaderlessness.None when Leader == Node => $"leads {Term}.",
            Leaderlessness.None => $"follows {Leader} in {Term}.",
            Leaderlessness.Stopped =>
                "has stopped after a storage failure. Replace its disk or its log, then start it again.",
            Leaderlessness.NoMembership => "belongs to no cluster yet. Found one with it, or add it to one.",
            Leaderlessness.CannotLead => "hears no leader and can't lead itself: it is no voter that stores payloads.",
            Leaderlessness.Removed =>
                "was removed by a change of members, and stands no more. Stop it; its directory can be deleted.",
            Leaderlessness.AwaitingGap =>
                "was recovered from a lost quorum. It leads as soon as it has written a snapshot.",
            Leaderlessness.Repairing =>
                "lost entries that it may have acknowledged and waits for a leader to send them again.",
            Leaderlessness.DiskStalled =>
                "hears no leader and doesn't stand, because its disk doesn't answer, or has no room for what is confirmed.",
            Leaderlessness.WaitingForTimeout =>
                $"has heard no leader in {Term} and will stand when its election timeout is over.",
            Leaderlessness.WaitingForVotes => $"stands for {LastCampaign?.Term}; {DescribeCampaign()}",
            _ => $"stood for {LastCampaign?.Term} and was refused; {DescribeCampaign()}",
        };

    private string DescribeCampaign()
    {
        if (LastCampaign is not { Answers.IsEmpty: false } campaign)
        {
            return "nobody has answered.";
        }

        return string.Join(
                ", ",
                campaign.Answers.Select(answer =>
                    answer.Reason == MessageReason.None
                        ? $"{answer.Voter} granted"
                        : $"{answer.Voter} refused ({answer.Reason})"
                )
            ) + ".";
    }

    private static void AppendMember(StringBuilder text, MemberStatus member)
    {
        NodeId id = member.Member.Id;
        string? trouble = member.State switch
        {
            ProgressState.Suspect =>
                "no longer holds what it had acknowledged: its disk was put back or lied. Remove it and add it empty.",
            ProgressState.Unfit when member.Member.IsWitness =>
                "was no witness before: remove it, and give it a new id and an empty disk.",
            ProgressState.Unfit =>
                "was a witness, so its log has no payloads: remove it, and give it a new id and an empty disk.",
            _ when member.IsSilent =>
                $"hasn't answered for {member.SilentFor.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture)} ms.",
            ProgressState.Snapshot =>
                $"is fetching the snapshot {member.SnapshotOffered} ({member.SnapshotBytes} bytes so far).",
            _ when member.IsTooSlow =>
                $"doesn't catch up: {member.Lag} entries behind after {CatchUp.RoundsMax} rounds.",
            ProgressState.Probe when member.Incarnation == Incarnation.Unknown => "has not answered in this term.",
            ProgressState.Probe => $"is being asked where its log agrees ({member.Lag} entries behind).",
            _ => null,
        };
        if (trouble is not null)
        {
            text.Append(CultureInfo.InvariantCulture, $" {id} {trouble}");
        }
    }
}
