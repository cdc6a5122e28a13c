namespace Graft.Run.Files;

/// <summary>An operation that is about to happen to a file. The values are part of the supervisor's protocol.</summary>
/// <remarks>The supervisor of release 0.6.0 also sends the values 4 and 9 to 15, which are ignored.</remarks>
internal enum FileHint : byte
{
    /// <summary>The process calls <c>fsync</c> or <c>fdatasync</c>.</summary>
    Synced = 3,

    /// <summary>
    /// The file is a database from now on, so only its transactions replicate it. Only
    /// <see cref="DatabasePromotion"/> may add this hint.
    /// </summary>
    Promoted = 5,

    /// <summary>The database is an ordinary file from now on.</summary>
    Released = 6,

    /// <summary>
    /// The path is the source or the target of a new hard link. Instead of a process ID, the hint has the lower 31 bits
    /// of the inode number. The path is empty if it isn't replicated.
    /// </summary>
    Linked = 8,

    /// <summary>Like <see cref="Promoted"/>, for an empty file. The supervisor never sends this value.</summary>
    PromotedEmpty = 100,
}
