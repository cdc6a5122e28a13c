using Graft.Run.Files;

namespace Graft.Run;

/// <summary>
/// A directory, file, link or database in a backup. Sequences list each directory before its entries.
/// </summary>
/// <param name="Path">The path in the replicated tree.</param>
/// <param name="Kind">The kind of entry.</param>
/// <param name="Attributes">The mode, owner and modification time.</param>
/// <param name="Size">The length of the contents or of the link's target, in bytes.</param>
/// <param name="Source">Reads the contents. Valid only until the sequence advances.</param>
internal sealed record TreeItem(
    TreePath Path,
    TreeEntryKind Kind,
    EntryAttributes Attributes,
    long Size,
    TreeItem.Reader Source
)
{
    /// <summary>The user and group ID of an item that gets the owner of the entry that it replaces.</summary>
    internal const uint InheritedOwner = uint.MaxValue;

    /// <summary>The size of the buffers that copy contents.</summary>
    internal const int BufferBytes = 1 << 20;

    /// <summary>Reads bytes at an offset, and returns their number, which is zero only at the end.</summary>
    internal delegate int Reader(long offset, Span<byte> destination);

    /// <summary>The source of an item without contents.</summary>
    internal static Reader Nothing { get; } = static (_, _) => 0;

    /// <summary>
    /// Lists an entry of a replicated tree and everything inside it, or all roots for the empty path.
    /// </summary>
    /// <remarks>Omits the trash, except for the entries of release 0.6.0 that the next run would restore.</remarks>
    internal static IEnumerable<TreeItem> List(ITreeReader tree, TreePath top)
    {
        ILookup<TreePath, (TreePath Path, TreePath Stored)> restorable = TrashRestoration
            .OfLegacy(tree)
            .Entries.ToLookup(static each => each.Path.Parent);
        var pending = new Stack<(TreePath Path, TreePath Stored)>([(top, top)]);
        while (pending.TryPop(out (TreePath Path, TreePath Stored) next))
        {
            foreach (TreeItem item in ListStored(tree, [next]))
            {
                yield return item;
            }

            foreach ((TreePath Path, TreePath Stored) each in restorable[next.Path])
            {
                pending.Push(each);
            }

            foreach ((byte[] name, _) in tree.List(next.Path).Reverse())
            {
                pending.Push((next.Path.Child(name), next.Path.Child(name)));
            }
        }
    }

    /// <summary>Lists the entries that a tree has at the stored paths, under the other paths.</summary>
    internal static IEnumerable<TreeItem> ListStored(
        ITreeReader tree,
        IEnumerable<(TreePath Path, TreePath Stored)> entries
    )
    {
        foreach ((TreePath path, TreePath stored) in entries)
        {
            if (tree.TryFind(stored, out TreeEntry entry))
            {
                using ITreeContent? content = tree.Open(stored);
                entry = content?.Entry ?? entry;
                yield return new TreeItem(
                    path,
                    entry.Kind,
                    entry.Attributes,
                    entry.Size,
                    content is null ? Nothing : content.Read
                );
            }
        }
    }

    /// <summary>Fills a buffer with the contents at an offset, or with as much of them as remains.</summary>
    /// <returns>The filled part of the buffer.</returns>
    /// <exception cref="IOException">The contents are shorter than <see cref="Size"/>.</exception>
    internal Memory<byte> Read(long offset, Memory<byte> buffer)
    {
        buffer = buffer[..(int)Math.Min(buffer.Length, Size - offset)];
        for (int done = 0; done < buffer.Length; )
        {
            int count = Source(offset + done, buffer.Span[done..]);
            done += count > 0 ? count : throw new IOException($"{Path} was truncated while it was being read.");
        }

        return buffer;
    }

    /// <summary>Returns the contents in consecutive chunks, all of which use the given buffer.</summary>
    internal IEnumerable<Memory<byte>> Chunks(byte[] buffer)
    {
        for (long offset = 0; offset < Size; offset += buffer.Length)
        {
            yield return Read(offset, buffer);
        }
    }
}
