namespace Graft.Consensus;

/// <summary>Rejects a restored state that a correct host could not have left, even after a crash.</summary>
internal static class RestoredStateCheck
{
    internal static void ThrowIfInvalid(RestoredState restored)
    {
        Require(
            restored.LogStart == EntryId.Zero
                || restored.Snapshot is { } covering && covering.Last.Index >= restored.LogStart.Index,
            $"The log starts after entry {restored.LogStart}, but no snapshot covers the earlier entries."
        );
        EntryId last = restored.LogStart;
        foreach (TermRun run in restored.Log)
        {
            Require(
                run.First == last.Index.Next && run.Last >= run.First && run.Term >= last.Term && run.Term > Term.Zero,
                $"The entries {run} are not a valid continuation of the log, which ends at {last}."
            );
            last = new EntryId(run.Term, run.Last);
        }

        // Snapshots are stored separately, so a snapshot may become durable before the hard state records the
        // snapshot's term.
        Term term =
            restored.Snapshot is { } snapshot && snapshot.Last.Term > restored.HardState.Term
                ? snapshot.Last.Term
                : restored.HardState.Term;
        Require(
            term >= last.Term,
            $"The stored term {restored.HardState.Term} is lower than the term of the last entry ({last}). "
                + "The term must be persisted before the entries of that term."
        );
        LogIndex reached = LogIndex.Max(last.Index, restored.Snapshot?.Last.Index ?? LogIndex.Zero);
        Require(
            restored.HardState.Log != LogKind.Undecided || reached <= new LogIndex(1),
            $"The log extends to index {reached}, but the hard state does not specify the log kind (full or "
                + "headers-only)."
        );
        LogIndex previous = restored.MembershipAtStart.Index;
        Require(
            previous <= restored.LogStart.Index,
            $"The index of the configuration at the start of the log ({previous}) must not be greater than the "
                + "log's start index."
        );
        foreach ((LogIndex index, Membership membership) in restored.Memberships)
        {
            Require(
                index > previous && index > restored.LogStart.Index && index <= last.Index,
                $"The configuration at index {index} is out of order or outside the log's range "
                    + $"({restored.LogStart.Index}..{last.Index}]."
            );
            Require(membership.IncomingVoters.Length > 0, $"The configuration at index {index} has no voters.");
            Require(
                membership.Members.Length <= Membership.MembersMax,
                $"The configuration at index {index} has more than {Membership.MembersMax} members."
            );
            previous = index;
        }
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new ArgumentException(message, paramName: null);
        }
    }
}
