namespace Graft.Run.Files;

/// <summary>
/// Keeps what outside processes delete in a hidden root of the tree, until it is clear that the deletions aren't a
/// <i>wipe</i>, such as an <c>rm -rf</c> of a root (docs/internals/directories.md).
/// </summary>
/// <remarks>
/// Entries have their former paths below that root. Only the run that added them can rule out a wipe, so the next
/// run restores any that remain. Only the properties are thread-safe.
/// </remarks>
internal sealed class Trash(SyncContext context, ChangeTracker tracker, PageRun run)
{
    /// <summary>Deletions become final after this time without another one.</summary>
    internal static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Deletions become final this long after the first one, even if they continue.</summary>
    internal static readonly TimeSpan RetentionMax = TimeSpan.FromMinutes(1);

    private static readonly PlannedOperation Purge = new(default, static batch => batch.TryAddDelete(TreePath.Trash));

    private volatile Period? _period;

    internal AmbiguousDeletions Ambiguous { get; } = new(context.Tree, context.Time);

    internal RenamedCopies Renamed { get; } = new(context.Tree);

    internal bool Exists => context.Tree.TryFind(TreePath.Trash, out _);

    /// <summary>Whether the trash has outside deletions. Ambiguous deletions alone don't indicate a wipe.</summary>
    internal bool HasOutside => Exists && (Ambiguous.IsEmpty || _period is not null);

    /// <summary>Whether some outside deletions aren't final yet.</summary>
    internal bool IsUndecided => tracker.Removals.HasRecent || (_period is not null && !IsPurgeDue);

    internal bool IsPurgeDue =>
        _period is { } period
        && (
            context.Time.GetElapsedTime(period.First) >= RetentionMax
            || (context.Time.GetElapsedTime(period.Last) >= QuietPeriod && !tracker.Removals.HasRecent)
        );

    /// <summary>Whether <see cref="ExpireAsync"/> is needed.</summary>
    internal bool IsExpiryDue => IsPurgeDue || (Ambiguous.HasExpired && !IsUndecided);

    /// <summary>Returns where the trash keeps the entry that had a path.</summary>
    internal static TreePath PathOf(TreePath path) =>
        path.IsEmpty ? TreePath.Trash : TreePath.Trash.Child(path.Bytes.Span);

    /// <summary>Returns a path for an entry whose own is taken.</summary>
    /// <remarks>The suffix is shorter than the trash's prefix, so a restored path stays within the limit.</remarks>
    internal static TreePath FindSpare(TreePath path, Func<TreePath, bool> isFree) =>
        Enumerable
            .Range(1, int.MaxValue)
            .Select(static number => TreePath.Of(number == 1 ? ".restored" : $".restored{number:x}").Bytes)
            .Select(suffix =>
                path.Parent.Child([
                    .. path.Name.Span[..Math.Min(path.Name.Length, TreePath.NameBytesMax - suffix.Length)],
                    .. suffix.Span,
                ])
            )
            .First(isFree);

    /// <summary>Lists the moves that restore the trash, without the contents of the listed directories.</summary>
    internal static (TreePath Path, TreePath Stored)[] ListRestorable(ITreeReader tree)
    {
        HashSet<TreePath> databases = [.. tree.ListDatabases()];
        HashSet<TreePath> spares = [];
        List<(TreePath, TreePath)> moves = [];
        Visit(default);
        return [.. moves];

        void Visit(TreePath directory)
        {
            foreach ((byte[] name, TreeEntry entry) in tree.List(PathOf(directory)))
            {
                TreePath path = directory.Child(name);
                bool isTaken = tree.TryFind(path, out TreeEntry present);
                if (present.Kind == TreeEntryKind.Directory && entry.Kind == TreeEntryKind.Directory)
                {
                    Visit(path);
                }
                else if (
                    !path.IsRoot
                    && (!isTaken || present.Kind == TreeEntryKind.Directory || entry.Kind == TreeEntryKind.Directory)
                    // An old WAL would corrupt a database that has been written since.
                    && !DatabaseCompanions.IsCompanion(path, databases.Contains)
                )
                {
                    moves.Add((isTaken ? FindSpare(path, TryTake) : path, PathOf(path)));
                }
            }
        }

        bool TryTake(TreePath path) =>
            !tree.TryFind(path, out _) && !tree.TryFind(PathOf(path), out _) && spares.Add(path);
    }

    /// <summary>Moves the restorable entries back, and deletes the trash.</summary>
    /// <exception cref="BatchRefusedException">Some entries may remain, which another call restores.</exception>
    internal static async Task RestoreAsync(ITreeReader tree, PageRun run, TimeProvider time)
    {
        if (tree.TryFind(TreePath.Trash, out _))
        {
            await new BatchSender(run, time).ApplyAsync(
                ListRestorable(tree)
                    .Select(static each => new PlannedOperation(each.Path, batch =>
                        batch.TryAddMove(each.Stored, each.Path)
                    ))
                    .Append(Purge)
            );
        }
    }

    internal void OnPublished(TrashPlan plan)
    {
        if (plan.KeepsOutside)
        {
            OnAdded();
        }
    }

    /// <summary>Records that a publication was refused, possibly after it had added entries.</summary>
    internal void OnRefused()
    {
        if (_period is null && Exists)
        {
            OnAdded();
        }
    }

    /// <summary>Makes the ambiguous deletions restorable, because the run has seen a wipe.</summary>
    /// <exception cref="BatchRefusedException">Some of them may stay deleted.</exception>
    internal async Task IncludeAmbiguousAsync()
    {
        if (Ambiguous.IsEmpty)
        {
            return;
        }

        var sender = new BatchSender(run, context.Time);
        await sender.ApplyAsync(Ambiguous.TakeAll(Renamed));
        var layout = new TrashLayout(context.Tree, isUndecided: false);
        foreach (TreePath path in Renamed.List().Where(path => context.Tree.TryFind(path, out _)))
        {
            layout.MoveAside(path, path);
        }

        await sender.ApplyAsync(layout.Operations);
    }

    /// <summary>Makes the deletions final, except for the recent ambiguous ones.</summary>
    internal async ValueTask ExpireAsync()
    {
        List<PlannedOperation> operations =
        [
            .. Ambiguous.TakeExpired(),
            .. from root in context.Roots
            where context.Tree.TryFind(PathOf(root), out _)
            select new PlannedOperation(root, batch => batch.TryAddDelete(PathOf(root))),
        ];
        await (Ambiguous.IsEmpty ? PurgeAsync() : DeleteAsync(operations));
    }

    /// <summary>Makes all deletions final.</summary>
    internal ValueTask PurgeAsync()
    {
        Ambiguous.Clear();
        return DeleteAsync(Exists ? [Purge] : []);
    }

    private async ValueTask DeleteAsync(List<PlannedOperation> operations)
    {
        try
        {
            await (operations.Count > 0 ? new BatchSender(run, context.Time).ApplyAsync(operations) : default);
            _period = null;
        }
        catch (BatchRefusedException)
        {
            // A later purge tries again, or the next run restores the entries.
            _period = null;
            OnAdded();
        }
    }

    private void OnAdded()
    {
        long now = context.Time.GetTimestamp();
        _period = new Period(_period?.First ?? now, now);
    }

    // The timestamps of the first and the last publication that added entries.
    private sealed record Period(long First, long Last);
}
