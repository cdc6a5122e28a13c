using Graft.Consensus;

namespace Graft;

/// <summary>The progress of a group's state.</summary>
/// <param name="Applied">The last applied entry.</param>
/// <param name="Durable">
/// The index up to which the log may be compacted. An on-disk state survives a power loss up to this index. An
/// in-memory state sets no limit.
/// </param>
/// <param name="SessionClock">The value of the session clock.</param>
/// <param name="LogTime">The timestamp of the last command, in 100 ns units since 1970-01-01.</param>
internal readonly record struct StatePosition(EntryId Applied, LogIndex Durable, long SessionClock, long LogTime)
{
    /// <summary>The last applied execution, or the default value while the group replicates commands.</summary>
    internal ExecutionId LastExecution { get; init; }

    /// <summary>
    /// While parts of effects are staged, the entry before the first part; otherwise null. Commits and snapshots stay
    /// at that entry, although <see cref="Applied"/> advances.
    /// </summary>
    internal EntryId? BeforeParts { get; init; }

    /// <summary>Returns the position after a report from the applier.</summary>
    /// <remarks>The report of a capture can arrive after that of a later batch, and must not undo that batch.</remarks>
    /// <param name="reported">The reported position.</param>
    /// <param name="applied">The highest index that is known to be applied.</param>
    internal StatePosition Merge(StatePosition reported, LogIndex applied) =>
        reported.Applied.Index >= applied ? reported : this with { Durable = reported.Durable };
}
