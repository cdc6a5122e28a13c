namespace Graft.Run.Supervisor;

/// <summary>
/// What a process of the run is about to do with a file in a replicated directory. The values are the flags of a
/// <see cref="SupervisorMessage.Hint"/> message.
/// </summary>
internal enum HintKind : ushort
{
    /// <summary>The process calls <c>fsync</c> or <c>fdatasync</c> on the file or directory.</summary>
    Synced = 3,

    /// <summary>An entry is deleted or renamed. Its inode number is sent as for <see cref="Linked"/>.</summary>
    Removing = 4,
    Promoted = 5,
    Released = 6,

    /// <summary>
    /// The path is the source or the target of a new hard link. Instead of a process ID, the hint has the lower 31 bits
    /// of the inode number. The path is empty if it isn't replicated.
    /// </summary>
    Linked = 8,

    /// <summary>The directory of the preceding <see cref="Removing"/> gets this path.</summary>
    RenamingTo = 9,

    /// <summary>The entries of the two preceding <see cref="Removing"/> hints exchange their paths.</summary>
    Exchanging = 10,

    /// <summary>Follows the <see cref="Removing"/> of a directory.</summary>
    RemovingDirectory = 11,

    /// <summary>The last announced rename or exchange from this path has failed.</summary>
    RenameFailed = 12,

    /// <summary>
    /// Processes that the supervisor can't inspect are removing unknown names, until the next such hint. The hint has
    /// no path. Instead of a process ID, it has the <see cref="RemovalCalls"/> that may be running.
    /// </summary>
    RemovingHidden = 13,

    /// <summary>The file or link of the preceding <see cref="Removing"/> gets this path.</summary>
    RenamingFileTo = 14,

    /// <summary>The entry of the preceding <see cref="Removing"/> moves to a path that isn't replicated.</summary>
    MovingOut = 15,
}
