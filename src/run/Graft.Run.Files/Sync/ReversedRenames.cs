namespace Graft.Run.Files;

/// <summary>Distinguishes exchanges of files from renames that were reversed at once. Not thread-safe.</summary>
/// <remarks>
/// Both have the events of a rename from <c>a</c> to <c>b</c> and back (vfs_rename in fs/namei.c), but only an exchange
/// leaves a file at <c>b</c>. The next event at that path shows whether it had one, and so does the path itself.
/// </remarks>
internal sealed class ReversedRenames
{
    // The pairs whose path b has had no event since.
    private readonly Dictionary<TreePath, ReversedRename> _open = [];

    // The last rename that is in no pair, the open pair at its target, and the next removal there.
    private (NameChange? Move, ReversedRename? Covered, NameChange? Next) _last;

    /// <summary>Records a file's rename, after the <see cref="OnRemoved"/> of its source.</summary>
    internal void OnRenamed(NameChange move, TreePath target)
    {
        if (_open.Remove(target, out ReversedRename? covered) && covered.IsExchange is true)
        {
            // The file that was seen there may have been this one.
            covered.Decide(null);
        }

        if (_last.Move is { } first && first.Path == target && _last.Next == move)
        {
            _open[move.Path] = first.Reversal = new ReversedRename(first, move, _last.Covered);
            _last = default;
        }
        else
        {
            _last = (move, covered, null);
        }
    }

    /// <summary>Records the event of a deletion, or of a rename's source.</summary>
    internal void OnRemoved(NameChange change)
    {
        Close(change.Path, isExchange: !change.IsDirectory);
        _last.Next ??= _last.Move?.Target == change.Path ? change : null;
    }

    /// <summary>Records that a path has a new entry, which may have replaced another if it was moved there.</summary>
    internal void OnCreated(TreePath path, bool isMoved)
    {
        Close(path, isExchange: isMoved ? null : false);
        _last = _last.Move?.Path == path ? default : _last;
    }

    /// <summary>Examines the paths that have had no event. An event that arrives later corrects the result.</summary>
    internal void Examine(Func<TreePath, bool> mayLackEvents, Func<TreePath, LocalKind?> findKind)
    {
        _last = _last.Move is { Target: { } target } && mayLackEvents(target.Parent) ? default : _last;
        foreach ((TreePath path, ReversedRename pair) in _open.ToArray())
        {
            if (mayLackEvents(path.Parent) || findKind(path) is not { } kind)
            {
                _open.Remove(path);
            }
            else if (_open.GetValueOrDefault(path) == pair)
            {
                pair.Decide(kind is not (LocalKind.Missing or LocalKind.Directory));
            }
        }
    }

    internal void Forget(Predicate<NameChange> isObsolete)
    {
        _last.Covered?.Forget(isObsolete);
        foreach ((TreePath path, ReversedRename pair) in _open)
        {
            pair.Forget(isObsolete);
            if (isObsolete(pair.Second))
            {
                _open.Remove(path);
            }
        }
    }

    private void Close(TreePath path, bool? isExchange)
    {
        if (_open.Remove(path, out ReversedRename? pair))
        {
            pair.Decide(isExchange);
        }
    }
}

/// <summary>The events of a rename and its reversal.</summary>
/// <param name="first">The rename from <c>a</c> to <c>b</c>.</param>
/// <param name="second">The rename back.</param>
/// <param name="covered">The previous pair with the same path <c>b</c>, if that had no event in between.</param>
internal sealed class ReversedRename(NameChange first, NameChange second, ReversedRename? covered)
{
    private ReversedRename? _covered = covered;

    internal NameChange Second => second;

    /// <summary>
    /// Null if it is unknown whether <c>b</c> had a file. Each path then keeps its entry, as if the files had been
    /// overwritten, so that a deletion at either path counts for that path.
    /// </summary>
    internal bool? IsExchange { get; private set; }

    internal void Decide(bool? isExchange)
    {
        IsExchange = isExchange;

        // An exchange needs a file at its target.
        for (ReversedRename each = this; isExchange is true && each._covered is { } earlier; each = earlier)
        {
            (earlier.IsExchange, each._covered) = (true, null);
        }
    }

    /// <summary>Releases the obsolete earlier pairs, of which a lock by rename leaves an endless chain.</summary>
    internal void Forget(Predicate<NameChange> isObsolete)
    {
        for (ReversedRename? each = this; each?._covered is { } earlier; each = each._covered)
        {
            each._covered = isObsolete(earlier.Second) ? null : earlier;
        }
    }

    internal NameChange ToExchange() =>
        new(first.Path, first.Remover, first.Pass, first.Timestamp)
        {
            IsMove = true,
            Target = first.Target,
            IsExchange = true,
            MayBeReversal = IsExchange is null,
        };
}
