namespace Graft.DatabasePages;

/// <summary>Traces directories through their unpublished renames. Thread-safe.</summary>
/// <remarks>
/// The trash must follow a rename even if the draft has no move for it. Inode numbers alone don't prove a rename,
/// because they are reused.
/// </remarks>
internal sealed class DirectoryRenames
{
    // Tracing takes quadratic time.
    private const int StepsMax = 4096;

    private readonly Lock _gate = new();
    private readonly List<Step> _steps = [];

    // The number of steps that preceded the current pass.
    private int _captured;

    /// <summary>Records an event of a directory.</summary>
    internal void Add(TreePath path, FileEventKind kind, uint cookie)
    {
        lock (_gate)
        {
            if (kind == FileEventKind.MovedTo && _steps.FindLastIndex(each => each.Cookie == cookie) is >= 0 and var i)
            {
                _steps[i] = _steps[i] with { To = path };
            }
            else if ((kind, _steps.Count) is (FileEventKind.MovedFrom, < StepsMax))
            {
                _steps.Add(new Step(path, To: null, cookie));
            }
            else if ((kind, _steps.Count) is (FileEventKind.Deleted, > 0 and < StepsMax))
            {
                _steps.Add(new Step(path, To: null, Cookie: null));
            }
        }
    }

    internal void BeginPass()
    {
        lock (_gate)
        {
            _captured = _steps.Count;
        }
    }

    /// <summary>Forgets the events that preceded the current pass, which is published.</summary>
    internal void Confirm()
    {
        lock (_gate)
        {
            _steps.RemoveRange(0, _captured);
            _captured = 0;
        }
    }

    /// <summary>Lists each renamed directory with its successive paths, unless the application removed it.</summary>
    internal IEnumerable<(TreePath From, List<TreePath> Names)> List(
        TreeDraft draft,
        EntryInodes inodes,
        RemovalLedger removals
    )
    {
        Step[] steps;
        lock (_gate)
        {
            steps = [.. _steps.Take(_captured)];
        }

        ILookup<TreePath?, DraftNode> byInode = draft
            .Top.Walk()
            .Where(static node => node.Status.Kind == LocalKind.Directory)
            .ToLookup(node => inodes.Find(node.Status.Inode));
        foreach (TreePath from in steps.Where(static s => s.Cookie is not null).Select(static s => s.From).Distinct())
        {
            List<TreePath> names = [];
            if (Trace(steps, from, byInode[from].FirstOrDefault(), removals, names) is { } to && to != from)
            {
                yield return (from, [.. names, to]);
            }
        }
    }

    private static TreePath? Trace(
        Step[] steps,
        TreePath path,
        DraftNode? sameInode,
        RemovalLedger removals,
        List<TreePath> names
    )
    {
        for (int i = 0; i < steps.Length; i++)
        {
            (TreePath from, TreePath? to, uint? cookie) = steps[i];

            // RENAME_EXCHANGE has the same events as a rename that is undone.
            if (i + 1 < steps.Length && steps[i + 1].From == to && steps[i + 1].To == from)
            {
                i++;
                if (sameInode?.Path != path && (path == from || path == to))
                {
                    path = path == from ? steps[i].From : from;
                }
            }
            else if (path == to)
            {
                return null;
            }
            else if (path.IsAtOrBelow(from) && to is { } target)
            {
                path = path == from ? target : target.Child(path.Bytes.Span[(from.Bytes.Length + 1)..]);
                names.Add(path);
            }
            else if (path.IsAtOrBelow(from))
            {
                // A new directory has no watch at first, so a move into it looks like a move out of the roots.
                return cookie is not null && sameInode?.Parent is { } parent && parent.Origin != parent.Path
                        ? sameInode.Path
                    : removals.IsOutside(from) == true ? path
                    : null;
            }
        }

        return sameInode?.Path == path ? path : null;
    }

    // A deletion has no cookie.
    private readonly record struct Step(TreePath From, TreePath? To, uint? Cookie);
}
