using Graft.Pages;
using Graft.Run;
using Graft.Run.Files;

namespace Graft.Cli;

/// <summary>The data of a <c>graft run</c> application that a replay of its archive has produced.</summary>
/// <param name="File">The database, or the path and size of the directory or bundle.</param>
/// <param name="Name">The database's path in the replicated tree; null if there are several items.</param>
/// <param name="Totals">The items; null for a single database.</param>
internal sealed record TreeExport(LocalDatabase File, string? Name, TreeTotals? Totals)
{
    /// <summary>Creates the state machine for a replay.</summary>
    internal static IStateMachine CreateMachine(string directory) =>
        new PageStateMachine(
            new PageOptions { Directory = directory, DigestBytesPerSecond = 1L << 40 },
            TimeProvider.System
        );

    /// <summary>Writes the selected part of a replay's state. Nothing appears at the path unless complete.</summary>
    /// <exception cref="FailureException">
    /// The state is an invalid restore point, lacks the selection, or has a corrupt database. In the last case, a
    /// directory is kept.
    /// </exception>
    internal static async Task<TreeExport> WriteAsync(
        Invocation run,
        IStateMachine machine,
        TreeSelection selection,
        ScratchDirectory scratch,
        string path,
        CancellationToken cancellationToken
    )
    {
        using IFrozenTree tree = Freeze(machine);
        bool isSingle = tree.List(default) is [{ Entry.Kind: TreeEntryKind.Database }] && selection.Root is null;
        if (selection.Database is not null || isSingle)
        {
            string name = ProgramDatabaseNames.Find(
                ProgramData.ListDatabases(tree),
                selection.Database,
                out string error
            ) ?? throw Refused($"at this restore point, {error}");
            string partial = scratch.PathOf("restored.db");
            LocalDatabase database = WriteDatabase(run, tree, TreePath.Of(name), partial, cancellationToken);
            SqliteFiles.Place(partial, path, replaces: false);
            return new TreeExport(database with { Path = path }, name, Totals: null);
        }

        TreePath top = TreePath.Of(selection.Root ?? "");
        if (
            selection.Root is { } root
            && !(top.IsRoot && tree.TryFind(top, out TreeEntry entry) && entry.Kind == TreeEntryKind.Directory)
        )
        {
            IEnumerable<TreePath> roots = tree.List(default).Select(static each => new TreePath(each.Name));
            throw Refused($"this restore point has no directory '{root}'; it contains: {string.Join(", ", roots)}");
        }

        IEnumerable<TreeItem> items = TreeItem.List(tree, top);
        TreeTotals totals = selection.IsBundle
            ? await TreeFiles.WriteBundleAsync(items, path, cancellationToken)
            : TreeFiles.WriteDirectory(items, selection.Root, scratch, path, cancellationToken);
        try
        {
            TreeFiles.CheckDatabases(
                TreeItem.List(tree, top),
                scratch,
                run.SqliteLibrary,
                onCorrupt: null,
                cancellationToken
            );
        }
        catch (FailureException failed) when (!selection.IsBundle)
        {
            // One corrupt database must not make the other files unavailable.
            throw new FailureException(
                failed.Failure with
                {
                    Facts = [.. failed.Failure.Facts, $"'{path}' was written with all files, including that database"],
                }
            );
        }

        return new TreeExport(Summarize(path, totals), Name: null, totals);
    }

    /// <summary>Reads every file of a replay's state, and checks the structure of every database.</summary>
    /// <exception cref="FailureException">The state is an invalid restore point, or a database is corrupt.</exception>
    internal static TreeExport Verify(
        Invocation run,
        IStateMachine machine,
        ScratchDirectory scratch,
        CancellationToken cancellationToken
    )
    {
        using IFrozenTree tree = Freeze(machine);
        var totals = new TreeTotals();
        byte[] buffer = new byte[TreeItem.BufferBytes];
        string copy = scratch.PathOf("restored.db");
        foreach (TreeItem item in totals.Count(TreeItem.List(tree, default)))
        {
            if (item.Kind == TreeEntryKind.Database)
            {
                if (WriteDatabase(run, tree, item.Path, copy, cancellationToken).WhyUnchecked is { } reason)
                {
                    run.Inform($"only the page checksums of {item.Path} were verified: {reason}");
                }

                SqliteFiles.Delete(copy);
                continue;
            }

            // The store verifies each block's checksum when the block is read.
            foreach (Memory<byte> _ in item.Chunks(buffer))
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
        }

        return new TreeExport(Summarize("", totals), Name: null, totals);
    }

    private static LocalDatabase Summarize(string path, TreeTotals totals) =>
        new(path, totals.Bytes, []) { Description = TreeFiles.Describe(totals) };

    private static LocalDatabase WriteDatabase(
        Invocation run,
        ITreeReader tree,
        TreePath name,
        string path,
        CancellationToken cancellationToken
    )
    {
        foreach (TreeItem item in TreeItem.List(tree, name))
        {
            TreeFiles.WriteFile(item, path, cancellationToken);
        }

        return LocalDatabase.CheckExternal(path, run.SqliteLibrary, name.ToString());
    }

    private static IFrozenTree Freeze(IStateMachine machine)
    {
        IFrozenTree tree = ((PageStateMachine)machine).Freeze();
        string? reason = ProgramData.WhyIncomplete(tree)
            ?? (tree.List(default).Count == 0 ? "the application had not written any data" : null);
        if (reason is null)
        {
            return tree;
        }

        tree.Dispose();
        throw new FailureException(
            new Failure(FailureCode.Refused, "this point of the archive can't be restored")
            {
                Facts = [$"{reason} at that point", "choose another point with --at or --before"],
            }
        );
    }

    private static FailureException Refused(string message) => new(new Failure(FailureCode.Refused, message));
}
