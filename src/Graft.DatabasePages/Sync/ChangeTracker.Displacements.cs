namespace Graft.DatabasePages;

// Protects the entries of the tree whose files have moved in a way that can't be replayed as a move.
internal sealed partial class ChangeTracker
{
    private readonly Displacements _displaced = new();

    /// <summary>Returns when a dirty path or a directory above it was last displaced, or 0.</summary>
    internal long FindDisplacement(DirtyPath entry)
    {
        lock (_gate)
        {
            return _displaced.Find(entry.Path);
        }
    }

    /// <summary>Returns when a path or a directory above it was last displaced, or 0.</summary>
    /// <param name="path">The path.</param>
    /// <param name="includesInside">Whether the displacements inside the path count too.</param>
    internal long FindDisplacement(TreePath path, bool includesInside)
    {
        lock (_gate)
        {
            return includesInside ? _displaced.FindOverlapping(path) : _displaced.Find(path);
        }
    }

    /// <summary>Records that the tree has all files that were displaced up to a sequence number.</summary>
    internal void Resolve(long sequence)
    {
        lock (_gate)
        {
            _displaced.Resolve(sequence);
        }
    }

    /// <summary>Records that the tree can't follow a move, so that all paths must be compared.</summary>
    internal void AbandonMoves()
    {
        lock (_gate)
        {
            Reset();
        }
    }

    /// <summary>Returns whether a pending move affects a directory or one above it.</summary>
    internal bool HasPendingMove(TreePath directory)
    {
        lock (_gate)
        {
            return _moves.Exists(move => move.IsDirectory && Affects(move, directory, TreeScope.Entry));
        }
    }

    /// <summary>
    /// Returns whether a path has been missing since the cut, and its entry isn't the only copy of a moved file.
    /// </summary>
    /// <param name="seen">The observation that found the path missing.</param>
    /// <param name="cut">The cut of the current pass.</param>
    /// <param name="isCutSent">Whether the round has had no failure.</param>
    internal bool MayDelete(in Observation seen, Cut cut, bool isCutSent)
    {
        lock (_gate)
        {
            DirtyPath entry = seen.Entry;
            return Check(seen, cut, TreeScope.Subtree) == ObservationCheck.Valid
                && _remounted is null
                && entry.ChangedAt <= cut.Sequence
                && entry.DeferredSince is null
                && (isCutSent || entry.DeletedAt == entry.ChangedAt)
                && (_displaced.FindOverlapping(seen.Path) == 0 || entry is { WasInTree: true, ModifiedAt: 0 });
        }
    }

    private DirtyPath Displace(TreePath path)
    {
        DirtyPath entry = Require(path);
        _displaced.Add(path, _sequence);
        return entry;
    }

    // Files leave a directory without a watch unnoticed, also between the passes that mark it as displaced.
    private bool MayHoldDisplaced(TreePath path, bool isDirectory) =>
        _displaced.FindOverlapping(path) > 0
        || (
            _watches.HasUnwatched
            && (isDirectory || (_context.Tree.TryFind(path, out TreeEntry old) && old.Kind == TreeEntryKind.Directory))
            && _watches.ContainsUnwatched(path)
        );

    // A file without a dirty path is the one that the tree has, once its directories have been scanned.
    private bool IsInTree(TreePath file)
    {
        bool isInTree = !_dirty.ContainsKey(file);
        for (TreePath above = file.Parent; isInTree && !above.IsEmpty; above = above.Parent)
        {
            isInTree = _dirty.GetValueOrDefault(above) is not { NeedsScan: true };
        }

        return isInTree;
    }
}
