namespace Graft.Run.Files;

/// <summary>The size of a part of the tree.</summary>
/// <param name="Entries">The number of directories, files, links and databases.</param>
/// <param name="Files">The number of entries that aren't directories.</param>
/// <param name="Databases">The number of databases.</param>
/// <param name="Bytes">The total length of the entries.</param>
/// <param name="StoredBytes">The sum of <see cref="TreeEntry.StoredBytes"/>.</param>
internal readonly record struct TreeSize(int Entries, int Files, int Databases, long Bytes, long StoredBytes)
{
    public static TreeSize operator +(TreeSize a, TreeSize b) =>
        new(
            a.Entries + b.Entries,
            a.Files + b.Files,
            a.Databases + b.Databases,
            a.Bytes + b.Bytes,
            a.StoredBytes + b.StoredBytes
        );

    public static TreeSize operator -(TreeSize a, TreeSize b) =>
        new(
            a.Entries - b.Entries,
            a.Files - b.Files,
            a.Databases - b.Databases,
            a.Bytes - b.Bytes,
            a.StoredBytes - b.StoredBytes
        );

    /// <summary>Returns the size of one entry, without the contents of a directory.</summary>
    internal static TreeSize Of(in TreeEntry entry) =>
        new(
            1,
            entry.Kind == TreeEntryKind.Directory ? 0 : 1,
            entry.Kind == TreeEntryKind.Database ? 1 : 0,
            entry.Size,
            entry.StoredBytes
        );
}
