using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>The initial state of a group's core, combined from its log and snapshots.</summary>
/// <param name="State">A valid state for the core's constructor.</param>
/// <param name="First">
/// A write that makes the disk agree with <paramref name="State"/>, or null if they already agree. This write must be
/// the group's first. The core assumes that <paramref name="State"/> is durable, so start the core only after this
/// write is flushed.
/// </param>
/// <param name="Notes">Messages for the operator.</param>
/// <remarks>
/// <para>
/// The log and the snapshots are written independently, and may disagree after a crash or corruption. A snapshot is
/// committed state, so a log that doesn't contain the snapshot's last entry is safely discarded. Any other mismatch is
/// corruption. Unless the snapshot can replace the corrupt part, the log is truncated at that point and the group
/// reports <see cref="LostEntries"/>, because a node that votes with a shorter log than it acknowledged could undo a
/// commit.
/// </para>
/// </remarks>
internal sealed record GroupRestore(RestoredState State, LogWrite? First, ImmutableArray<string> Notes)
{
    /// <summary>Restores a group from its recovered log and the newest valid snapshot in the store.</summary>
    /// <param name="id">The group.</param>
    /// <param name="group">The group's state in the log, or null if the log doesn't contain the group.</param>
    /// <param name="snapshots">
    /// The node's snapshot store. Corrupt snapshots are set aside and reported in the notes.
    /// </param>
    /// <exception cref="SnapshotException">
    /// The newest intact snapshot belongs to another cluster or has a newer format.
    /// </exception>
    /// <exception cref="StorageFailedException">The snapshot directory could not be fsynced.</exception>
    /// <exception cref="DiskException">
    /// A snapshot could not be opened. The snapshot is not necessarily corrupt.
    /// </exception>
    public static GroupRestore Of(GroupId id, RecoveredGroup? group, SnapshotStore snapshots)
    {
        ArgumentNullException.ThrowIfNull(snapshots);
        var warnings = new List<SnapshotWarning>();
        Snapshot? snapshot = snapshots.FindNewestValid(id, warnings);
        return Of(id, group, snapshot, [.. warnings.Select(warning => warning.ToString())]);
    }

    /// <summary>Restores a group from its recovered log and a verified snapshot.</summary>
    /// <param name="id">The group.</param>
    /// <param name="group">The group's state in the log, or null if the log doesn't contain the group.</param>
    /// <param name="snapshot">
    /// The group's newest valid snapshot, which must be durable, or null if there is none.
    /// </param>
    /// <returns>The initial state of the group's core. Nothing on disk is changed.</returns>
    public static GroupRestore Of(GroupId id, RecoveredGroup? group, Snapshot? snapshot) => Of(id, group, snapshot, []);

    private static GroupRestore Of(GroupId id, RecoveredGroup? group, Snapshot? snapshot, List<string> notes)
    {
        var composing = new GroupComposition(id, group, snapshot, notes);
        return composing.Run();
    }

    /// <summary>Whether the log was discarded because no valid snapshot covers the entries before it.</summary>
    internal bool IsSnapshotLost { get; init; }
}
