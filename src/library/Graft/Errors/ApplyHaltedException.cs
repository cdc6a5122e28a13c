using Graft.Consensus;

namespace Graft;

/// <summary>
/// The exception that is reported when a group's state machine cannot apply an entry, or its state has diverged from
/// the other nodes. This node stops applying entries and skips none.
/// </summary>
/// <remarks>
/// An error in the command itself should be returned as a result, which is the same on every node. An exception is
/// treated as a local failure (disk, memory or code), and continuing would make this node's state diverge from the
/// others. If all nodes halt at the same entry and no version of the application can apply that entry, call
/// <see cref="GraftGroup.SkipAsync"/> to skip the entry on all nodes.
/// </remarks>
public sealed class ApplyHaltedException : GraftException
{
    private const string Resume = "No entry is skipped. Fix the cause and restart the node to resume from that point.";

    /// <summary>Creates an exception for a failure that was not caused by an entry.</summary>
    internal ApplyHaltedException(GroupId group, LogIndex index, string machine, Exception cause)
        : base(
            $"{group} has stopped applying the log at entry {index}: its state machine {machine} failed. "
                + $"{Sentence(cause)} {Resume}",
            cause
        ) => (Group, Index) = (group, index);

    /// <summary>Creates an exception for a failure to load a snapshot.</summary>
    internal ApplyHaltedException(GroupId group, LogIndex index, EntryId snapshot, string machine, Exception cause)
        : base(
            $"{group} has stopped applying the log at entry {index}: its state machine {machine} failed to load the "
                + $"snapshot at index {snapshot.Index}. {Sentence(cause)} If a newer release of the application wrote "
                + "the snapshot, deploy that release again. Otherwise fix the cause and restart the node. If the "
                + "other nodes work, you can instead replace this node: see 'graft help replace-a-machine'.",
            cause
        ) => (Group, Index) = (group, index);

    /// <summary>Creates an exception for a failure in one of a range of entries.</summary>
    internal ApplyHaltedException(
        GroupId group,
        LogIndex first,
        LogIndex last,
        string machine,
        Exception cause,
        LogIndex? onDisk
    )
        : base(Describe(group, first, last, machine, cause, onDisk), cause) =>
        (Group, Index, FirstSuspect, LastSuspect) = (group, onDisk ?? first, first, last);

    internal ApplyHaltedException(GroupId group, LogIndex index, string reason)
        : base($"{group} has stopped applying the log at entry {index}. {reason}") => (Group, Index) = (group, index);

    /// <summary>Creates an exception for damage to the state's files.</summary>
    internal ApplyHaltedException(GroupId group, LogIndex index, Exception damage)
        : base(
            $"{group} has stopped applying the log at entry {index}. {Sentence(damage)} The node repairs its copy of "
                + "the data automatically, without a restart.",
            damage
        ) => (Group, Index, Reason) = (group, index, HaltReason.Damaged);

    /// <summary>Gets the group that has stopped applying entries on this node.</summary>
    public GroupId Group { get; }

    /// <summary>
    /// Gets the index of the first unapplied entry. After the cause is fixed, a restart resumes from this entry.
    /// </summary>
    public LogIndex Index { get; }

    /// <summary>The reason for the halt.</summary>
    internal HaltReason Reason { get; init; }

    /// <summary>
    /// The first entry at which the state machine may have failed. The range ends at <see cref="LastSuspect"/>.
    /// </summary>
    internal LogIndex FirstSuspect { get; init; }

    /// <summary>
    /// The last entry at which the state machine may have failed, or zero if no entry caused the failure.
    /// </summary>
    internal LogIndex LastSuspect { get; init; }

    /// <summary>Returns the command that skips an entry.</summary>
    internal static string SkipCommand(GroupId group, LogIndex entry) => $"graft log skip {entry}{OptionFor(group)}";

    /// <summary>Returns the command that shows an entry. Running nodes serve only the default group's log.</summary>
    internal static string ShowCommand(GroupId group, LogIndex entry) =>
        OptionFor(group) is { Length: > 0 } option
            ? $"graft log show DIRECTORY {entry}{option}"
            : $"graft log show {entry}";

    /// <summary>Returns the <c>--group</c> option with a leading space, or nothing for the default group.</summary>
    internal static string OptionFor(GroupId group) => group.Value == 1 ? "" : $" --group {group.Value}";

    private static string Describe(
        GroupId group,
        LogIndex first,
        LogIndex last,
        string machine,
        Exception cause,
        LogIndex? onDisk
    )
    {
        string where = first == last ? $"at entry {first}" : $"in entries {first} to {last}";
        string failed =
            $"{group} has stopped applying the log at entry {onDisk ?? first}: "
            + $"its state machine {machine} failed {where}. {Sentence(cause)}";
        return cause is UnknownCommandException
                ? $"{failed} The node then resumes automatically. If the newer version was permanently rolled "
                    + $"back, {Skip(group, first)}"
            : first != last ? $"{failed} {Resume} If the same entry fails every time, fix the state machine."
            : $"{failed} {Resume} If the same entry fails every time, fix the state machine. "
                + $"If no version of the state machine can apply the entry, {Skip(group, first)}";
    }

    // Ends the application's message with punctuation, because more text follows.
    private static string Sentence(Exception cause) =>
        cause.Message is [.., '.' or '!' or '?' or ')'] or "" ? cause.Message : $"{cause.Message}.";

    private static string Skip(GroupId group, LogIndex entry) =>
        $"run '{SkipCommand(group, entry)}' to skip the entry on all nodes. See 'graft help crash-loop'.";
}
