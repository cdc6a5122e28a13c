namespace Graft.DatabasePages;

/// <summary>
/// Keeps what outside processes delete in a hidden root of the tree, until it is clear that the deletions aren't a
/// <i>wipe</i>, such as an <c>rm -rf</c> of a root (docs/internals/directories.md).
/// </summary>
/// <remarks>
/// Entries have their former paths below that root. Only the run that added them can tell that there was no wipe, so
/// the next run restores any that remain. Only the properties are thread-safe.
/// </remarks>
internal sealed class Trash(SyncContext context, RemovalLedger removals, PageRun run)
{
    /// <summary>Deletions become final after this time without another one.</summary>
    internal static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Deletions become final this long after the first one, even if they continue.</summary>
    internal static readonly TimeSpan RetentionMax = TimeSpan.FromMinutes(1);

    private static readonly PlannedOperation Purge = new(default, static batch => batch.TryAddDelete(TreePath.Trash));

    private volatile Period? _period;

    internal bool Exists => context.Tree.TryFind(TreePath.Trash, out _);

    /// <summary>Whether some outside deletions aren't final yet.</summary>
    internal bool IsUndecided => removals.HasRecent || (_period is not null && !IsPurgeDue);

    internal bool IsPurgeDue =>
        _period is { } period
        && (
            context.Time.GetElapsedTime(period.First) >= RetentionMax
            || (context.Time.GetElapsedTime(period.Last) >= QuietPeriod && !removals.HasRecent)
        );

    /// <summary>Returns where the trash keeps the entry that had a path.</summary>
    internal static TreePath PathOf(TreePath path) =>
        path.IsEmpty ? TreePath.Trash : TreePath.Trash.Child(path.Bytes.Span);

    /// <summary>Lists the former paths that are still unused, without the contents of the listed directories.</summary>
    internal static TreePath[] ListRestorable(ITreeReader tree)
    {
        HashSet<TreePath> databases = [.. tree.ListDatabases()];
        List<TreePath> paths = [];
        Visit(default);
        return [.. paths];

        void Visit(TreePath directory)
        {
            foreach (TreePath path in tree.List(PathOf(directory)).Select(each => directory.Child(each.Name)))
            {
                // An old WAL would corrupt a database that has been written since.
                if (
                    !tree.TryFind(path, out TreeEntry present)
                    && !path.IsRoot
                    && !DatabaseCompanions.IsCompanion(path, databases.Contains)
                )
                {
                    paths.Add(path);
                }
                else if (present.Kind == TreeEntryKind.Directory)
                {
                    Visit(path);
                }
            }
        }
    }

    /// <summary>Moves the restorable entries back, and deletes the trash.</summary>
    /// <exception cref="BatchRefusedException">Some entries may remain, which another call restores.</exception>
    internal static async Task RestoreAsync(ITreeReader tree, PageRun run, TimeProvider time)
    {
        if (tree.TryFind(TreePath.Trash, out _))
        {
            await new BatchSender(run, time).ApplyAsync(
                ListRestorable(tree)
                    .Select(static path => new PlannedOperation(path, batch => batch.TryAddMove(PathOf(path), path)))
                    .Append(Purge)
            );
        }
    }

    /// <summary>Records that a publication has added entries.</summary>
    internal void OnAdded()
    {
        long now = context.Time.GetTimestamp();
        _period = new Period(_period?.First ?? now, now);
    }

    /// <summary>Records that a publication was refused, possibly after it had added entries.</summary>
    internal void OnRefused()
    {
        if (_period is null && Exists)
        {
            OnAdded();
        }
    }

    /// <summary>Makes the deletions final.</summary>
    internal async ValueTask PurgeAsync()
    {
        try
        {
            await (Exists ? new BatchSender(run, context.Time).ApplyAsync([Purge]) : default);
            _period = null;
        }
        catch (BatchRefusedException)
        {
            // A later purge tries again, or the next run restores the entries.
            _period = null;
            OnAdded();
        }
    }

    // The timestamps of the first and the last publication that added entries.
    private sealed record Period(long First, long Last);
}
