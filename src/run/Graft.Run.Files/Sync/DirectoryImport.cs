namespace Graft.Run.Files;

/// <summary>Creates or completes roots in the tree from this machine's directories.</summary>
/// <remarks>
/// An import can end after any log entry, and another machine may perform the next one
/// (docs/internals/directories.md).
/// </remarks>
internal static class DirectoryImport
{
    /// <summary>Imports roots that are missing from the tree, incomplete or dropped.</summary>
    /// <param name="context">The roots to import. No mirror or run may be using the manifest.</param>
    /// <param name="run">The run.</param>
    /// <param name="moves">Databases that were roots of their own, with their paths in the new roots.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="IOException">The import failed, and the roots remain incomplete.</exception>
    internal static async Task RunAsync(
        SyncContext context,
        PageRun run,
        IReadOnlyList<(TreePath From, TreePath To)> moves,
        CancellationToken cancellation
    )
    {
        var sender = new BatchSender(run, context.Time);
        bool isComplete = false;
        context.Manifest.BeginImport();
        try
        {
            // A dropped root keeps its flag until the end, so that a repeated import also keeps the unseen entries.
            TreePath[] dropped =
            [
                .. context.Roots.Where(root => context.Tree.TryFind(root, out TreeEntry old) && old.IsDropped),
            ];
            HashSet<TreePath> unseen = dropped.Length > 0 ? UnseenEntries.Find(context, dropped) : [];
            await sender.ApplyAsync(
                context.Roots.Except(dropped).Select(root => PutDirectory(root, isIncomplete: true))
            );
            TreePath[] moved = [.. moves.SelectMany(static move => DatabaseCompanions.FilesOf(move.To))];
            SyncContext imported = context with
            {
                IsExcluded = (path, isDirectory) =>
                    moved.Contains(path) || unseen.Contains(path) || context.IsExcluded(path, isDirectory),

                // The next import keeps what a failed one has published in a dropped root. A database would be corrupt
                // with another version's WAL (https://sqlite.org/howtocorrupt.html, sections 1.3 and 1.4).
                PublishesInParts = dropped.Length == 0,
            };
            var databases = new DatabaseUseCheck(imported, cancellation);
            databases.ThrowIfUsed();
            using var sync = new DirectorySync(imported with { CheckCapture = databases.ThrowIfUsed }, run);
            if (await sync.FlushAsync(cancellation) is { } failure)
            {
                throw new IOException(failure);
            }

            // The databases move last, so that an import that is abandoned leaves them as they were.
            List<PlannedOperation> last = [];
            foreach ((TreePath from, TreePath to) in moves)
            {
                last.AddRange(PutMissing(to.Parent));
                last.AddRange(
                    DatabaseCompanions
                        .FilesOf(to)
                        .Select(static file => new PlannedOperation(file, batch => batch.TryAddDelete(file)))
                );
                last.Add(new(to, batch => batch.TryAddMove(from, to)));
            }

            await sender.ApplyAsync([
                .. last,
                .. context.Roots.Select(root => PutDirectory(root, isIncomplete: false)),
            ]);
            isComplete = true;
        }
        catch (BatchRefusedException refused)
        {
            throw new IOException(
                $"Could not import {context.Local.Describe(refused.Path)}. {refused.Message}",
                refused
            );
        }
        finally
        {
            context.Manifest.EndImport(isComplete);
        }

        PlannedOperation[] PutMissing(TreePath directory) =>
            directory.IsEmpty
            || (context.Tree.TryFind(directory, out TreeEntry entry) && entry.Kind == TreeEntryKind.Directory)
                ? []
                : [.. PutMissing(directory.Parent), PutDirectory(directory, isIncomplete: false)];

        PlannedOperation PutDirectory(TreePath path, bool isIncomplete)
        {
            const ushort DefaultMode = 0x1ED;
            LocalStatus status = context.Local.Stat(path);
            EntryAttributes attributes =
                status.Kind == LocalKind.Directory ? status.Attributes : new(DefaultMode, 0, 0, 0);
            return new(path, batch => batch.TryAddDirectory(path, attributes, isIncomplete));
        }
    }
}
