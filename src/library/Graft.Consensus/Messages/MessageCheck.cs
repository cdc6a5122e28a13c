namespace Graft.Consensus;

/// <summary>Validates incoming messages, and rejects combinations of fields that no core could have produced.</summary>
/// <remarks>
/// This is the core's trust boundary. Handlers may rely on the conditions checked here, and on nothing else in a peer's
/// message.
/// </remarks>
internal static class MessageCheck
{
    internal static bool IsWellFormed(in Message m, ulong numberLimit, ulong entriesLimit) =>
        m.FromIncarnation != Incarnation.Unknown
        && m.Term.Value is > 0
        && m.Term.Value < numberLimit
        && m.Entry.Term.Value < numberLimit
        && m.Entry.Index.Value < numberLimit
        && m.Last.Value < numberLimit
        && m.Commit.Value < numberLimit
        && m.EntriesTerm.Value < numberLimit
        && m.Bytes >= 0
        && (m.Snapshot is null) == (m.Kind != MessageKind.InstallSnapshot)
        && (m.Membership is null || m.Kind == MessageKind.AppendEntries)
        && IsKindWellFormed(m, entriesLimit);

    private static bool IsKindWellFormed(in Message m, ulong entriesLimit) =>
        m.Kind switch
        {
            // A candidate's log can't contain entries of the term that it is campaigning for.
            MessageKind.PreVote or MessageKind.RequestVote => m.LastEntry.Term < m.Term && IsValidPosition(m.LastEntry),
            MessageKind.AppendEntries => IsValidPosition(m.Previous)
                && m.Previous.Term <= m.Term
                && IsRange(m, entriesLimit),
            MessageKind.AppendEntriesReply => m.IsGranted || (IsValidPosition(m.Hint) && m.Hint.Index <= m.Last),
            MessageKind.InstallSnapshot => IsSnapshot(m.Snapshot!, m),
            MessageKind.InstallSnapshotReply => IsValidPosition(m.Entry),

            // Reads that haven't been sent to the leader yet have batch number zero, so a reply with sequence zero
            // would match them.
            MessageKind.ReadIndex or MessageKind.ReadIndexReply => m.Sequence > 0,
            MessageKind.None => false,
            _ => m.Kind < MessageKind.ReadIndex,
        };

    private static bool IsRange(in Message m, ulong entriesLimit)
    {
        if (m.Last < m.Previous.Index || m.EntryCount > entriesLimit)
        {
            return false;
        }

        return m.EntryCount == 0
            ? m.Membership is null
            : m.EntriesTerm >= m.Previous.Term
                && m.EntriesTerm <= m.Term
                && m.EntriesTerm > Term.Zero
                && (m.Membership is null || IsValidMembership(m.Membership));
    }

    private static bool IsSnapshot(Snapshot snapshot, in Message m) =>
        snapshot.Last.Index > LogIndex.Zero
        && snapshot.Last.Index.Value < ulong.MaxValue / 4
        && IsValidPosition(snapshot.Last)
        && snapshot.Last.Term <= m.Term
        && snapshot.MembershipIndex <= snapshot.Last.Index
        && snapshot.Bytes >= 0
        && snapshot.Membership is not null
        && IsValidMembership(snapshot.Membership);

    private static bool IsValidMembership(Membership membership) =>
        membership.IncomingVoters.Length > 0 && membership.Members.Length <= Membership.MembersMax;

    // Index zero, the position before the first entry, has term zero. Every other index has a nonzero term.
    private static bool IsValidPosition(EntryId entry) => (entry.Index == LogIndex.Zero) == (entry.Term == Term.Zero);
}
