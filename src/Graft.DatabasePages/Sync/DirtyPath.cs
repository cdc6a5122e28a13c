namespace Graft.DatabasePages;

/// <summary>A path that may differ from the tree. The object follows its file through renames.</summary>
/// <remarks>
/// Properties that end in <c>At</c> are sequence numbers of the <see cref="ChangeTracker"/>, whose lock guards them. A
/// condition holds while its number exceeds <see cref="SyncedAt"/>, so a change during a send is never forgotten.
/// </remarks>
internal sealed class DirtyPath(TreePath path, long markedNs)
{
    internal TreePath Path { get; set; } = path;

    /// <summary>When the oldest change that isn't replicated was noticed.</summary>
    internal long MarkedNs { get; set; } = markedNs;

    internal long ChangedAt { get; set; }

    /// <summary>The last write, which may have left the size and modification time unchanged.</summary>
    internal long ModifiedAt { get; set; }

    /// <summary>The last write that was reported by an event, rather than assumed.</summary>
    internal long WrittenAt { get; set; }

    internal long ClosedAt { get; set; }

    /// <summary>The last close of another file between this file's last close and its next write, or 0.</summary>
    internal long BackupClosedAt { get; set; }

    internal long DeletedAt { get; set; }

    /// <summary>The last operation that commits must wait for even if the file is open, such as an fsync.</summary>
    internal long RequiredAt { get; set; }

    internal long MovedAt { get; set; }

    /// <summary>When a file arrived at this path from an unknown place.</summary>
    internal long FoundAt { get; set; }

    /// <summary>The inode number of the file that arrived, or 0 if it is unknown.</summary>
    internal ulong FoundInode { get; set; }

    /// <summary>When the file was created, under any name, or 0 if that is unknown.</summary>
    internal long CreatedAt { get; set; }

    /// <summary>The value of <see cref="CreatedAt"/> at the last cut.</summary>
    internal long CutFileCreatedAt { get; set; }

    /// <summary>Whether this path became dirty by the deletion of the very file that the tree has here.</summary>
    internal bool WasInTree { get; set; }

    /// <summary>The last request to watch and list this directory.</summary>
    internal long ScanAt { get; set; }

    internal long ScannedAt { get; set; }

    internal long SyncedAt { get; set; }

    /// <summary>The start of the last background pass over this open file.</summary>
    internal long StreamedAt { get; set; }

    /// <summary>The offset at which that pass continues, or 0 if it is complete.</summary>
    internal long StreamOffset { get; set; }

    /// <summary>The timestamp of a deletion by an outside process, or null.</summary>
    internal long? DeferredSince { get; set; }

    /// <summary>The number of renames of this file that the tree doesn't have yet.</summary>
    internal int PendingMoves { get; set; }

    /// <summary>The rename that gave the file its name. An earlier one doesn't bring the tree up to date.</summary>
    internal PendingMove? LastMove { get; set; }

    /// <summary>Whether the tracker has dropped this object.</summary>
    internal bool IsRetired { get; set; }

    /// <summary>The file that a rename replaced this one with.</summary>
    internal DirtyPath? Successor { get; set; }

    internal bool NeedsScan => ScanAt > ScannedAt;
}

/// <summary>A rename that the tree doesn't have yet. Renames are applied in the order in which they happened.</summary>
internal sealed record PendingMove(TreePath From, TreePath To, DirtyPath Entry, bool IsDirectory)
{
    /// <summary>The sequence number at which the source became dirty.</summary>
    internal long VacatedAt { get; init; }
}

/// <summary>The state of a <see cref="DirtyPath"/> just before its file is read.</summary>
/// <param name="Entry">The dirty path.</param>
/// <param name="Path">The file's location.</param>
/// <param name="Sequence">The tracker's sequence number.</param>
/// <param name="TimeNs">The time.</param>
/// <param name="IsModified">Whether the contents were written.</param>
/// <param name="IsClosed">Whether a writer closed the file.</param>
/// <param name="IsAppendOnly">Whether the file was only appended to since the tree's version.</param>
/// <param name="IsDatabase">Whether the path is a database.</param>
/// <param name="IsScanned">Whether this directory was listed, so the tree may have entries that are gone.</param>
internal readonly record struct Observation(
    DirtyPath Entry,
    TreePath Path,
    long Sequence,
    long TimeNs,
    bool IsModified,
    bool IsClosed,
    bool IsAppendOnly,
    bool IsDatabase,
    bool IsScanned
);

/// <summary>Whether a file that was opened after an <see cref="Observation"/> is the observed one.</summary>
internal enum ObservationCheck : byte
{
    Valid,

    /// <summary>A known rename intervened. Apply it and observe again.</summary>
    Renamed,

    /// <summary>The file left for an unknown place, or events were lost. The round needs another pass.</summary>
    Lost,
}

/// <summary>The part of the tree that an operation reads or changes.</summary>
internal enum TreeScope : byte
{
    None,
    Entry,
    Subtree,
}

/// <summary>The dirty paths at one instant.</summary>
/// <param name="Sequence">The tracker's sequence number at that instant.</param>
/// <param name="Required">The paths that commits wait for, each with its location at that instant.</param>
/// <param name="Open">The files that are still open for writing.</param>
internal sealed record Cut(long Sequence, List<(DirtyPath Entry, TreePath Path)> Required, List<DirtyPath> Open);
