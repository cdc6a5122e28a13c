namespace Graft.Run.Files;

/// <summary>
/// Finds what the import of a dropped root must leave in the tree, because this machine lacks it.
/// </summary>
/// <remarks>
/// While the root wasn't replicated, the application may have moved to a machine with an empty or outdated directory.
/// The directory may also have been emptied, for example with its container. A missing file is therefore never taken as
/// a deletion, and an older copy is no change.
/// </remarks>
internal static class UnseenEntries
{
    internal static HashSet<TreePath> Find(SyncContext context, IEnumerable<TreePath> roots)
    {
        HashSet<ulong> seen = context.Manifest.ListVersions();
        HashSet<TreePath> unseen = [];
        foreach (TreePath root in roots)
        {
            Visit(root);
        }

        return unseen;

        // Returns whether anything inside the directory is kept.
        bool Visit(TreePath directory)
        {
            bool hasUnseen = false;

            // A database precedes its sidecars, which must not be combined with another version of it.
            foreach ((byte[] name, TreeEntry entry) in context.Tree.List(directory))
            {
                TreePath path = directory.Child(name);
                TreePath database = DatabaseCompanions.DatabaseOf(path);
                LocalStatus local = context.Local.Stat(path);
                if (entry.Kind == TreeEntryKind.File && IsUnseenDatabase(path, local))
                {
                    unseen.UnionWith(DatabaseCompanions.FilesOf(path));
                }

                bool isKept = entry.Kind switch
                {
                    TreeEntryKind.Directory => Visit(path),
                    TreeEntryKind.Database => true,
                    _ when unseen.Contains(path) => true,
                    _ when database != path && context.Tree.TryFind(database, out _) => unseen.Contains(database),
                    _ => local.Kind == LocalKind.Missing
                        || (!seen.Contains(entry.Version) && context.Manifest.IsReplicated(path, local)),
                };
                hasUnseen |= isKept;

                // Every import skips databases, and a directory on both sides is merged.
                if (
                    isKept
                    && (entry.Kind, local.Kind)
                        is not ((TreeEntryKind.Database, _) or (TreeEntryKind.Directory, LocalKind.Directory))
                )
                {
                    unseen.Add(path);
                }
            }

            return hasUnseen;
        }

        // An imported database is an ordinary file until the application opens it, even if that import failed. The
        // manifest has no records of databases, so an outdated local one would look like a changed file.
        bool IsUnseenDatabase(TreePath path, LocalStatus local) =>
            (local.Kind == LocalKind.Missing || Array.Exists(DatabaseCompanions.FilesOf(path), IsUnseenVersion))
            && HasSqliteHeader(context.Tree, path);

        // A failed import records nothing in the manifest, so its files are recognized by their size and time.
        bool IsUnseenVersion(TreePath path) =>
            context.Tree.TryFind(path, out TreeEntry entry)
            && !seen.Contains(entry.Version)
            && context.Local.Stat(path) is var local
            && (local.Size, local.Attributes.ModifiedNs) != (entry.Size, entry.Attributes.ModifiedNs);
    }

    private static bool HasSqliteHeader(ITreeReader tree, TreePath path)
    {
        Span<byte> header = stackalloc byte[FirstPage.Magic.Length];
        using ITreeContent? content = tree.Open(path);
        return content?.Read(0, header) == header.Length && header.SequenceEqual(FirstPage.Magic);
    }
}
