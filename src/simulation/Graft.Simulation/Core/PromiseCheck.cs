using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// Checks that every outgoing message, such as a vote or an acknowledgement, would still be backed by the disk after an
/// immediate crash.
/// </summary>
/// <remarks>
/// This is the simulator's most valuable property: about fifteen known bugs in Raft implementations violate only this
/// one. A crash may keep any prefix of the pending writes, so a claim must hold for every prefix. For example, a
/// truncation that reaches the disk without the writes after it would revoke an acknowledged entry.
/// </remarks>
internal static class PromiseCheck
{
    /// <param name="message">The message about to be sent.</param>
    /// <param name="core">The sender.</param>
    /// <param name="disk">The sender's disk, with this turn's write already pending.</param>
    /// <exception cref="InvariantViolationException">
    /// A crash at this moment would invalidate a claim in the message.
    /// </exception>
    public static void Check(in Message message, RaftCore core, CoreDisk disk)
    {
        ArgumentNullException.ThrowIfNull(core);
        ArgumentNullException.ThrowIfNull(disk);
        if (message.Kind is not (MessageKind.PreVote or MessageKind.PreVoteReply))
        {
            Invariant.Check(disk.HardState.Term >= message.Term, disk.HardState, message);
        }

        if (core.Term > message.Term)
        {
            // The message is from an earlier term, during which its claim would have survived a crash. Overwriting the
            // state in a newer term doesn't violate that claim.
            return;
        }

        switch (message.Kind)
        {
            case MessageKind.RequestVote:
                CheckVote(message, message.From, disk);
                CheckOffer(message, core, disk);
                break;
            case MessageKind.PreVote:
                CheckOffer(message, core, disk);
                break;
            case MessageKind.RequestVoteReply when message.IsGranted:
                CheckVote(message, message.To, disk);
                break;
            case MessageKind.AppendEntriesReply when message.IsGranted && message.Last > LogIndex.Zero:
                Term? term = core.Log.Contains(message.Last) ? core.Log.TermAt(message.Last) : null;
                CheckHolds(message, new EntryId(term ?? Term.Zero, message.Last), disk);
                break;
        }
    }

    // Checks the last log entry that a candidate advertises. Skip the check if the campaign ended within the same input
    // batch, because the node will ignore the replies.
    private static void CheckOffer(in Message message, RaftCore core, CoreDisk disk)
    {
        if (core.Role is Role.PreCandidate or Role.Candidate)
        {
            CheckHolds(message, message.LastEntry, disk);
        }
    }

    private static void CheckVote(in Message message, NodeId candidate, CoreDisk disk) =>
        Invariant.Check(
            disk.HardState.Term > message.Term || disk.HardState.VotedFor == candidate,
            disk.HardState,
            message
        );

    private static void CheckHolds(in Message message, EntryId entry, CoreDisk disk)
    {
        if (entry.Index == LogIndex.Zero || entry.Index <= (disk.Snapshot?.Snapshot.Last.Index ?? LogIndex.Zero))
        {
            return;
        }

        Invariant.Check(disk.Last.Index >= entry.Index, disk.Last, message);
        bool isKnown = entry.Term != Term.Zero && disk.Find(entry.Index) is not null;
        Invariant.Check(!isKnown || disk.Find(entry.Index)!.Value.Id == entry, disk.Find(entry.Index), message);
        foreach (DiskWrite write in disk.Pending)
        {
            Invariant.Check(write.Order.Last.Index >= entry.Index, write.Order, message);
        }
    }
}
