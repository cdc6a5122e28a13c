namespace Graft.Sqlite;

/// <summary>
/// Deliberate bugs (mutants) in the replicated database, which the whole-node simulator must detect
/// (docs/internals/simulation.md).
/// </summary>
/// <remarks>
/// A build enables at most one (<c>-p:PlantedBug=NAME</c>), and such a build cannot be packed. The comments refer to
/// the rules in docs/internals/sqlite.md, and end in "statements" if a bug needs statement replication.
/// </remarks>
internal static partial class Planted
{
    internal const bool ChanceGoesOn = Id == nameof(ChanceGoesOn); // D2
    internal const bool LastRowidOutlivesEntry = Id == nameof(LastRowidOutlivesEntry); // D5
    internal const bool StatisticsOutliveRollback = Id == nameof(StatisticsOutliveRollback); // D6
    internal const bool AppliedCommittedApart = Id == nameof(AppliedCommittedApart); // J1, statements
    internal const bool CommitTakenForDurable = Id == nameof(CommitTakenForDurable); // J2, statements
    internal const bool OpenedTakenForDurable = Id == nameof(OpenedTakenForDurable); // J2, statements
    internal const bool DiskErrorTakenForResult = Id == nameof(DiskErrorTakenForResult); // section 8, statements
    internal const bool AnswerUnseen = Id == nameof(AnswerUnseen); // A7
    internal const bool IdsTakenUnseen = Id == nameof(IdsTakenUnseen); // A10
    internal const bool HolderReadsDirty = Id == nameof(HolderReadsDirty); // write-lock.md, W2
    internal const bool ImageSeesLaterCommits = Id == nameof(ImageSeesLaterCommits); // snapshots, statements
    internal const bool ChangesOutliveRollback = Id == nameof(ChangesOutliveRollback); // row-changes.md, R1
    internal const bool ExpiredChangesSkipped = Id == nameof(ExpiredChangesSkipped); // row-changes.md, R4
    internal const bool WaiterPassesItsChange = Id == nameof(WaiterPassesItsChange); // row-changes.md, R6
    internal const bool RetiredAcceptsWrites = Id == nameof(RetiredAcceptsWrites); // databases.md
}
