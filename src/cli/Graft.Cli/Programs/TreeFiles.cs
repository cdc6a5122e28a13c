using Graft.Pages;
using Graft.Run;
using Graft.Run.Files;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Converts between an application's replicated data and local files.</summary>
internal static class TreeFiles
{
    /// <summary>Describes a backup, such as "1 database, 120 files, 3 MB".</summary>
    internal static string Describe(TreeTotals totals) =>
        $"{Words.Count(totals.Databases, "database")}, {Words.Count(totals.Files, "file")}, "
        + $"{Words.Bytes(totals.Bytes)}";

    /// <exception cref="FailureException">This platform can't represent the files exactly.</exception>
    internal static void ThrowIfUnsupported()
    {
        if (!BackupDirectory.IsSupported)
        {
            throw Failure.Usage(
                "an application's files can be backed up and restored only on Linux x64; use --database NAME for a "
                    + "single database"
            );
        }
    }

    /// <exception cref="FailureException">Something exists at the path.</exception>
    internal static void ThrowIfExists(string path, string advice)
    {
        if (Path.Exists(path))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"'{path}' already exists") { Facts = [advice] }
            );
        }
    }

    /// <summary>Creates a directory with the items. The directory appears only when complete and durable.</summary>
    /// <param name="items">The items.</param>
    /// <param name="root">The root that becomes the directory, or null to put all roots inside it.</param>
    /// <param name="scratch">A directory on the same file system.</param>
    /// <param name="path">The directory to create.</param>
    /// <param name="cancellationToken">Canceled on Ctrl+C.</param>
    internal static TreeTotals WriteDirectory(
        IEnumerable<TreeItem> items,
        string? root,
        ScratchDirectory scratch,
        string path,
        CancellationToken cancellationToken
    )
    {
        ThrowIfUnsupported();
        var totals = new TreeTotals();
        string partial = scratch.CreateDirectory("tree");
        using (var directory = new BackupDirectory(partial))
        {
            directory.Write(totals.Count(items), cancellationToken);
        }

        Directory.Move(Path.Join(partial, root), path);
        FileSync.FlushName(path);
        return totals;
    }

    /// <summary>Writes the items to a new file, in the format that a node accepts.</summary>
    internal static async Task<TreeTotals> WriteBundleAsync(
        IEnumerable<TreeItem> items,
        string path,
        CancellationToken cancellationToken
    )
    {
        var totals = new TreeTotals();
        await using FileStream file = NewFile.CreatePrivate(path);
        await TreeBundle.WriteAsync(totals.Count(items), file, cancellationToken);
        return totals;
    }

    /// <summary>Writes an item's contents to a new file that only the owner can read, and makes it durable.</summary>
    internal static void WriteFile(TreeItem item, string path, CancellationToken cancellationToken)
    {
        using FileStream file = NewFile.CreatePrivate(path);
        foreach (Memory<byte> chunk in item.Chunks(new byte[TreeItem.BufferBytes]))
        {
            cancellationToken.ThrowIfCancellationRequested();
            file.Write(chunk.Span);
        }

        FileSync.Flush(file);
    }

    /// <summary>Checks the structure of each database among the items.</summary>
    /// <exception cref="FailureException">A database is corrupt, and there is no callback.</exception>
    internal static void CheckDatabases(
        IEnumerable<TreeItem> items,
        ScratchDirectory scratch,
        string? library,
        Action<string>? onCorrupt,
        CancellationToken cancellationToken
    )
    {
        string copy = scratch.PathOf("checked.db");
        foreach (TreeItem item in items.Where(static item => item.Kind == TreeEntryKind.Database))
        {
            WriteFile(item, copy, cancellationToken);
            _ = LocalDatabase.CheckExternal(copy, library, item.Path.ToString(), onCorrupt);
            SqliteFiles.Delete(copy);
        }
    }

    /// <summary>
    /// Replaces the files that the cluster replicates as databases by checked copies of their last committed states,
    /// and omits their journals. Any other SQLite file stays an ordinary file until the application opens it.
    /// </summary>
    /// <param name="items">The items of a local directory.</param>
    /// <param name="databases">The paths of the cluster's databases.</param>
    /// <param name="locate">Returns the local file of a tree path.</param>
    /// <param name="scratch">The directory for the copies.</param>
    /// <param name="library">See <see cref="Invocation.SqliteLibrary"/>.</param>
    internal static IEnumerable<TreeItem> WithDatabases(
        IEnumerable<TreeItem> items,
        IEnumerable<string> databases,
        Func<string, string> locate,
        ScratchDirectory scratch,
        string? library
    )
    {
        HashSet<TreePath> known = [.. databases.Select(TreePath.Of)];
        string copy = scratch.PathOf("database.db");
        foreach (TreeItem item in items.Where(item => !DatabaseCompanions.IsCompanion(item.Path, known.Contains)))
        {
            if (item.Kind != TreeEntryKind.File || !known.Contains(item.Path) || !DatabaseLayout.IsDatabase(item))
            {
                yield return item;
                continue;
            }

            string path = locate(item.Path.ToString());
            LocalDatabase checkedCopy = LocalDatabase.CopyExternal(path, copy, library);
            using (Microsoft.Win32.SafeHandles.SafeFileHandle file = File.OpenHandle(copy))
            {
                yield return item with
                {
                    Kind = TreeEntryKind.Database,
                    Size = checkedCopy.Bytes,
                    Source = (offset, destination) => RandomAccess.Read(file, destination, offset),
                };
            }

            SqliteFiles.Delete(copy);
        }
    }
}
