using Graft.Run;
using Graft.Run.Files;

namespace Graft.Cli;

/// <summary>Takes the data to restore from the bundle in an application's encrypted backup.</summary>
internal static class BundleSelection
{
    /// <summary>Writes a bundle with one replicated directory, or with everything, and checks its databases.</summary>
    /// <exception cref="FailureException">The backup lacks the directory, or a database is corrupt.</exception>
    internal static async Task<(string Path, TreeTotals Totals)> WriteTreeAsync(
        Invocation run,
        Stream bundle,
        string? root,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        IEnumerable<TreeItem> items = TreeBundle
            .Read(bundle)
            .Where(item => root is null || item.Path.Root == TreePath.Of(root));
        if (items.FirstOrDefault() is not { } first || (root is not null && first.Kind != TreeEntryKind.Directory))
        {
            throw Refused(root is null ? "the backup contains no data" : $"the backup has no directory '{root}'");
        }

        TreeFiles.CheckDatabases(items, scratch, run.SqliteLibrary, onCorrupt: null, cancellation);
        string path = scratch.PathOf("bundle");
        return (path, await TreeFiles.WriteBundleAsync(items.Select(InheritOwner), path, cancellation));
    }

    /// <summary>Writes one database to a file, and returns its path in the replicated tree.</summary>
    /// <exception cref="FailureException">The backup lacks the database.</exception>
    internal static string WriteDatabase(Stream bundle, string name, string path, CancellationToken cancellation)
    {
        string[] databases =
        [
            .. from item in TreeBundle.Read(bundle)
            where item.Kind == TreeEntryKind.Database
            select item.Path.ToString(),
        ];

        // A SQLite file that the application hasn't opened yet is an ordinary file, and may have a journal.
        name = ProgramDatabaseNames.Find(databases, name, out string error) ?? name;
        foreach (TreeItem item in TreeBundle.Read(bundle))
        {
            string? suffix = Array.Find(["", "-wal", "-journal"], each => item.Path == TreePath.Of(name + each));
            if (suffix is not null && item.Kind is TreeEntryKind.Database or TreeEntryKind.File)
            {
                TreeFiles.WriteFile(item, path + suffix, cancellation);
            }
        }

        return File.Exists(path) ? name : throw Refused($"in the backup, {error}");
    }

    // User and group IDs differ by machine, so a restore from a directory doesn't keep them either.
    private static TreeItem InheritOwner(TreeItem item) =>
        item.Attributes == default
            ? item
            : item with
            {
                Attributes = item.Attributes with { User = TreeItem.InheritedOwner, Group = TreeItem.InheritedOwner },
            };

    private static FailureException Refused(string message) =>
        new(new Failure(FailureCode.Refused, message) { Outcome = Outcome.NotApplied });
}
