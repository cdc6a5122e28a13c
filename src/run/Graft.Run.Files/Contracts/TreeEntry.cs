namespace Graft.Run.Files;

/// <summary>A directory, file, link or database in the replicated tree.</summary>
/// <param name="Id">The slot number, which a move keeps. Reused after the entry is deleted.</param>
/// <param name="Kind">The kind of entry.</param>
/// <param name="Attributes">The mode, owner and modification time.</param>
/// <param name="Size">The length of the contents or of the link's target, in bytes. Zero for a directory.</param>
/// <param name="Version">
/// Identifies the operation that created the entry or last published its contents. Unique in the tree, and higher for
/// later operations. Moves, changes of attributes and transactions keep the version.
/// </param>
/// <param name="IsIncomplete">Whether this is a root whose import or restore has not finished.</param>
internal readonly record struct TreeEntry(
    int Id,
    TreeEntryKind Kind,
    EntryAttributes Attributes,
    long Size,
    ulong Version,
    bool IsIncomplete
)
{
    /// <summary>Whether this is a root without which the application has run since the last import.</summary>
    internal bool IsDropped { get; init; }

    /// <summary>The space that the contents take in the store: whole blocks or pages, without holes.</summary>
    internal long StoredBytes { get; init; }

    /// <summary>The number of bits of a version that hold the operation's position in its command.</summary>
    internal const int PositionBits = 16;

    /// <summary>Returns the version that an operation assigns.</summary>
    /// <param name="index">The log index of the command.</param>
    /// <param name="position">The operation's position in the command.</param>
    internal static ulong VersionOf(ulong index, int position) => (index << PositionBits) | (uint)position;
}
