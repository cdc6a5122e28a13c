namespace Graft.Run.Supervisor;

/// <summary>
/// What a process of the run is about to do with a file in a replicated directory. The values are the flags of a
/// <see cref="SupervisorMessage.Hint"/> message.
/// </summary>
/// <remarks>The values 4 and 9 to 15 are reserved for the hints of release 0.6.0.</remarks>
internal enum HintKind : ushort
{
    /// <summary>The process calls <c>fsync</c> or <c>fdatasync</c> on the file or directory.</summary>
    Synced = 3,
    Promoted = 5,
    Released = 6,

    /// <summary>
    /// The path is the source or the target of a new hard link. Instead of a process ID, the hint has the lower 31 bits
    /// of the inode number. The path is empty if it isn't replicated.
    /// </summary>
    Linked = 8,
}
