using System.Globalization;

namespace Graft.DatabasePages;

/// <summary>
/// Keeps what outside processes delete in a hidden root of the tree, until it is clear that the deletions aren't a
/// <i>wipe</i>, such as an <c>rm -rf</c> of a root (docs/internals/directories.md).
/// </summary>
/// <remarks>In a run's folder, entries have their former paths. Only the properties are thread-safe.</remarks>
internal sealed class Trash(SyncContext context, RemovalLedger removals, PageRun run)
{
    /// <summary>Deletions become final after this time without another one.</summary>
    internal static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Deletions become final this long after the first one, even if they continue.</summary>
    internal static readonly TimeSpan RetentionMax = TimeSpan.FromMinutes(1);

    private volatile Period? _period;
    private volatile bool _isAbandonedReleased;

    internal TreePath Folder { get; } =
        TreePath.Trash.Child(TreePath.Of(run.Number.ToString(CultureInfo.InvariantCulture)).Bytes.Span);

    /// <summary>The folders of earlier runs, which ended before their deletions were final.</summary>
    internal TreePath[] Abandoned =>
        [.. context.Tree.List(TreePath.Trash).Select(static each => TreePath.Trash.Child(each.Name)).Except([Folder])];

    /// <summary>Whether some outside deletions aren't final yet.</summary>
    internal bool IsUndecided => _period is null ? removals.HasRecent : !IsExpired;

    internal bool IsPurgeDue => _isAbandonedReleased || IsExpired;

    private bool IsExpired =>
        _period is { } period
        && (
            context.Time.GetElapsedTime(period.First) >= RetentionMax
            || (context.Time.GetElapsedTime(period.Last) >= QuietPeriod && !removals.HasRecent)
        );

    /// <summary>Lets the next purge delete the <see cref="Abandoned"/> folders. Thread-safe.</summary>
    internal void ReleaseAbandoned() => _isAbandonedReleased = Abandoned.Length > 0;

    /// <summary>Records that a publication has added entries.</summary>
    internal void OnAdded()
    {
        long now = context.Time.GetTimestamp();
        _period = new Period(_period?.First ?? now, now);
    }

    /// <summary>Deletes the folders that are no longer needed.</summary>
    internal async ValueTask PurgeAsync()
    {
        (bool purgesOwn, bool purgesAbandoned) = (IsExpired, _isAbandonedReleased);
        TreePath[] all = context.Tree.TryFind(Folder, out _) ? [Folder, .. Abandoned] : Abandoned;
        TreePath[] purged = [.. all.Where(folder => folder == Folder ? purgesOwn : purgesAbandoned)];
        try
        {
            await (purged.Length > 0 ? ApplyAsync(PlanPurge(purged)) : default);
            _period = purgesOwn ? null : _period;
        }
        catch (BatchRefusedException)
        {
            // A later purge tries again, or the next run finds the folders abandoned.
            _period = null;
            OnAdded();
        }

        if (purgesAbandoned)
        {
            _isAbandonedReleased = false;
        }
    }

    /// <summary>Moves this run's entries back. An entry whose name is in use again stays in the trash.</summary>
    /// <returns>The restored files and directories, without the contents of the directories.</returns>
    /// <exception cref="BatchRefusedException">Some entries may still be in the trash.</exception>
    internal async Task<TreePath[]> RestoreAsync()
    {
        List<PlannedOperation> moves = [];
        HashSet<TreePath> databases = [.. context.Tree.ListDatabases()];
        bool isEmptied = context.Tree.TryFind(Folder, out _);
        Plan(Folder, default);
        await ApplyAsync(isEmptied ? moves.Concat(PlanPurge([Folder])) : moves);
        _period = null;
        return [.. moves.Select(static move => move.Path)];

        void Plan(TreePath folder, TreePath directory)
        {
            foreach ((byte[] name, TreeEntry kept) in context.Tree.List(folder))
            {
                (TreePath from, TreePath to) = (folder.Child(name), directory.Child(name));

                // An old WAL would corrupt a database that has been written since.
                if (
                    !context.Tree.TryFind(to, out TreeEntry present)
                    && !DatabaseCompanions.IsCompanion(to, databases.Contains)
                )
                {
                    moves.Add(new(to, batch => batch.TryAddMove(from, to)));
                }
                else if ((kept.Kind, present.Kind) is (TreeEntryKind.Directory, TreeEntryKind.Directory))
                {
                    Plan(from, to);
                }
                else
                {
                    isEmptied = false;
                }
            }
        }
    }

    private IEnumerable<PlannedOperation> PlanPurge(TreePath[] folders) =>
        (folders.Length == context.Tree.List(TreePath.Trash).Count ? [TreePath.Trash] : folders).Select(
            static path => new PlannedOperation(default, batch => batch.TryAddDelete(path))
        );

    private ValueTask ApplyAsync(IEnumerable<PlannedOperation> operations) =>
        new BatchSender(run, context.Time).ApplyAsync(operations);

    // The timestamps of the first and the last publication that added entries.
    private sealed record Period(long First, long Last);
}
