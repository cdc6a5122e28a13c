using System.Collections.Immutable;

namespace Graft.Run.Files;

/// <summary>The in-memory form of an entry. Immutable, including its arrays.</summary>
/// <param name="Id">The slot number. Zero is the parent of the roots.</param>
/// <param name="Kind">The kind of entry.</param>
internal sealed record TreeNode(int Id, TreeEntryKind Kind)
{
    /// <summary>Orders names and paths by their bytes.</summary>
    internal static IComparer<ReadOnlyMemory<byte>> ByteOrder { get; } =
        Comparer<ReadOnlyMemory<byte>>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span));

    internal static ImmutableSortedDictionary<ReadOnlyMemory<byte>, int> NoChildren { get; } =
        ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, int>(ByteOrder);

    internal int Parent { get; init; }

    internal byte[] Name { get; init; } = [];

    internal EntryAttributes Attributes { get; init; }

    /// <summary>The length of a file or of a link's target. Zero for a database.</summary>
    internal long Size { get; init; }

    /// <inheritdoc cref="TreeEntry.Version"/>
    internal ulong Version { get; init; }

    internal bool IsIncomplete { get; init; }

    internal bool IsDropped { get; init; }

    /// <summary>The ID of a database's file in the store.</summary>
    internal int StoreFile { get; init; }

    /// <summary>The stored blocks of a file or link.</summary>
    internal Extent[] Extents
    {
        get;
        init => (field, StoredBytes) = (value, value.Sum(static extent => (long)extent.Count) * TreeBatch.BlockBytes);
    } = [];

    /// <summary>The size of <see cref="Extents"/>.</summary>
    internal long StoredBytes { get; private init; }

    /// <summary>How this version of a file differs from earlier ones. Not stored.</summary>
    internal FilePatch? Patch { get; init; }

    /// <summary>The IDs of a directory's entries, by name.</summary>
    internal ImmutableSortedDictionary<ReadOnlyMemory<byte>, int> Children { get; init; } = NoChildren;

    /// <summary>The log index of the last change that is reported to readers. Not stored.</summary>
    internal ulong ChangedAt { get; init; }

    /// <summary>The log index of the last move. Not stored.</summary>
    internal ulong MovedAt { get; init; }
}
