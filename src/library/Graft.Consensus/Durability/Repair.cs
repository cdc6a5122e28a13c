namespace Graft.Consensus;

/// <summary>
/// Restricts a node whose log lost entries that it may have acknowledged, and decides when the repair is complete.
/// </summary>
/// <remarks>
/// <para>
/// The node's acknowledgements may have committed the lost entries. Until those entries are recovered, the node never
/// campaigns, and never votes for a candidate that might lack them (Alagappan et al., <em>Protocol-Aware Recovery</em>,
/// FAST'18).
/// </para>
/// <para>
/// If the highest possibly acknowledged entry is known, any candidate whose log is at least as up to date has all the
/// lost entries. Otherwise the node waits for the commit index of a leader that knows the node's current incarnation,
/// and so no longer counts the lost entries. Once the node has stored the log up to that index, ending in the leader's
/// term, it has every entry committed earlier.
/// </para>
/// <para>
/// A node that doesn't know that highest entry has also lost its term and vote (<see cref="IsTermUnknown"/>), and so
/// may have helped to replace the leader that it now hears from. Enough other voters to intersect every majority must
/// therefore confirm that they know of no later term. They are asked once the forgotten vote has expired, by which time
/// any leader that this node helped has been elected (docs/internals/protocol.md, "Why a lost vote is safe").
/// </para>
/// </remarks>
/// <param name="lost">The loss, as reported by storage.</param>
/// <param name="self">This node.</param>
/// <param name="settledAt">
/// The time by which every campaign that this node may have voted in before the loss has expired. Until then a
/// candidate may still win with that vote.
/// </param>
internal sealed class Repair(LostEntries lost, NodeId self, Instant settledAt)
{
    // For each member that has reported its term, the number of the latest request that it replied to.
    private readonly SortedDictionary<NodeId, ulong> _replies = [];

    // The number of the first request after the forgotten vote expired.
    private ulong? _settledFrom;
    private Term _heardIn;
    private LogIndex? _commitHeard;

    /// <summary>Whether the term and vote are lost, along with any record of which entries were acknowledged.</summary>
    internal bool IsTermUnknown => lost.HighestAcknowledged is null;

    internal bool Forbids(EntryId candidateLast) =>
        lost.HighestAcknowledged is not { } floor || !candidateLast.IsAtLeastAsUpToDateAs(floor);

    internal void RecordCommit(Term term, LogIndex commit)
    {
        if (_commitHeard is null || _heardIn != term)
        {
            (_heardIn, _commitHeard) = (term, commit);
        }
    }

    /// <summary>Records that the members are being asked for their terms.</summary>
    internal void RecordRequest(ulong request, Instant now) => _settledFrom ??= now >= settledAt ? request : null;

    /// <summary>
    /// Records that a member has reported a known term to this incarnation. Our term is now at least as high.
    /// </summary>
    internal void RecordTerm(NodeId member, ulong request) =>
        _replies[member] = Math.Max(request, _replies.GetValueOrDefault(member));

    /// <summary>
    /// Whether a member needn't be asked now. A member that replied before the forgotten vote expired is asked again
    /// afterwards, because it may have completed the candidate's quorum in between.
    /// </summary>
    internal bool HasHeardTerm(NodeId member) => HasReplied(member, _settledFrom ?? 0);

    private bool HasReplied(NodeId member, ulong firstRequest) =>
        _replies.TryGetValue(member, out ulong request) && request >= firstRequest;

    /// <param name="durableLast">Our last durable entry.</param>
    /// <param name="committed">Our last entry that is both committed and durable.</param>
    /// <param name="members">The configuration in effect at that entry.</param>
    /// <param name="term">Our term.</param>
    internal bool IsDone(EntryId durableLast, EntryId committed, Membership members, Term term) =>
        lost.HighestAcknowledged is { } floor
            ? durableLast.IsAtLeastAsUpToDateAs(floor)
            : _heardIn == term
                && _commitHeard <= committed.Index
                && committed.Term == term
                && (HaveAllReplied(members) ? 0 : _settledFrom) is { } firstRequest
                && IsTermConfirmed(members, firstRequest);

    // Whether the voters that replied intersect every majority. In a joint configuration only the new voters count:
    // every later configuration is committed by a majority of them, and an election in the joint one also needs such a
    // majority.
    private bool IsTermConfirmed(Membership members, ulong firstRequest)
    {
        int heard = 0;
        foreach (NodeId voter in members.IncomingVoters)
        {
            heard += HasReplied(voter, firstRequest) ? 1 : 0;
        }

        return members.Quorum.Incoming.Outcome(granted: 0, refused: heard) == QuorumOutcome.Lost;
    }

    // If all members replied, any candidate that holds our forgotten vote is among them, so we know that candidate's
    // term. That includes learners, which campaign as soon as their promotion is in their own log.
    private bool HaveAllReplied(Membership members)
    {
        foreach (Member member in members.Members)
        {
            if (member.Id != self && !_replies.ContainsKey(member.Id))
            {
                return false;
            }
        }

        return true;
    }
}
