namespace Graft.DatabasePages;

/// <summary>Makes the import of a dropped root publish its SQLite files last, in one log entry.</summary>
/// <remarks>
/// The next import keeps what a failed one has published. A main file with another version's WAL or journal, or without
/// its own, would be corrupt or lack commits (https://sqlite.org/howtocorrupt.html, sections 1.3 and 1.4).
/// </remarks>
internal static class ImportedDatabases
{
    // Precedes all real displacements, so that every pass that applies held changes also applies these.
    private const long DisplacedAt = 1;

    /// <summary>Holds the operations that follow, if they are for a database or sidecar in a dropped root.</summary>
    internal static async ValueTask HoldAsync(
        SyncContext context,
        BatchSender sender,
        Observation seen,
        ILocalFile file
    )
    {
        if (!seen.Path.IsValid || !context.DroppedRoots.Contains(seen.Path.Root))
        {
            return;
        }

        TreePath[] sidecars = Array.FindAll(
            DatabaseCompanions.FilesOf(DatabaseCompanions.DatabaseOf(seen.Path))[..^1],
            path =>
                path.IsValid
                && !context.IsExcluded(path, false)
                && (context.Tree.TryFind(path, out _) || context.Local.Stat(path).Kind != LocalKind.Missing)
        );
        if (sidecars.Length == 0 && !HasSqliteHeader(file))
        {
            return;
        }

        if (sender.Held.Current is null)
        {
            // Files that aren't held may need the same directories.
            await sender.AddParentsAsync(seen.Path);
            sender.Held.Begin(new HeldChange(seen.Entry, file.Stat().Inode, DisplacedAt));
        }

        // A deletion can't be held, but SQLite ignores an empty sidecar. The round deletes the file afterwards.
        foreach (TreePath path in sidecars)
        {
            if (
                !sender.Held.Files.Contains(path)
                && context.Tree.TryFind(path, out TreeEntry entry)
                && entry.Kind == TreeEntryKind.File
                && context.Local.Stat(path).Kind == LocalKind.Missing
            )
            {
                await sender.AddPublishAsync(path, entry.Attributes, default);
            }
        }
    }

    internal static bool HasSqliteHeader(ILocalFile file)
    {
        Span<byte> header = stackalloc byte[FirstPage.Magic.Length];
        return file.Read(0, header) == header.Length && header.SequenceEqual(FirstPage.Magic);
    }
}
