namespace Graft.Run.Files;

/// <summary>Selects the newest deleted version of each path, and plans the moves that restore them.</summary>
internal sealed class TrashRestoration
{
    private readonly ITreeReader _tree;
    private readonly TreePath[] _folders;
    private readonly bool _isCopy;
    private readonly Func<TreePath, bool, bool>? _isExcluded;
    private readonly List<PlannedOperation> _discards = [];
    private readonly List<PlannedOperation> _moves = [];

    private TrashRestoration(
        ITreeReader tree,
        TreePath[] newestFirst,
        bool isCopy,
        Func<TreePath, bool, bool>? isExcluded = null
    )
    {
        (_tree, _folders, _isCopy, _isExcluded) = (tree, newestFirst, isCopy, isExcluded);
        Visit(default, newestFirst, moved: null);
    }

    /// <summary>The entries that return, parents first, with their paths in the trash.</summary>
    internal List<(TreePath Path, TreePath Stored)> Entries { get; } = [];

    /// <summary>The size of <see cref="Entries"/>.</summary>
    internal TreeSize Size { get; private set; }

    /// <summary>The number of paths whose deleted version stays in the trash, because the path is in use.</summary>
    internal int Skipped { get; private set; }

    /// <summary>The operations, of which any prefix may be applied on its own.</summary>
    internal IEnumerable<PlannedOperation> Operations => _discards.Concat(_moves);

    private static ReadOnlySpan<byte> SqliteHeader => "SQLite format 3\0"u8;

    /// <summary>Selects the deletions of a recent period.</summary>
    /// <param name="tree">The tree, which must not change while this object is in use.</param>
    /// <param name="age">The length of the period. Zero selects nothing.</param>
    /// <param name="now">The end of the period, unless the application is waiting after a wipe.</param>
    /// <param name="isCopy">Whether the entries go to an empty directory, where every path is free.</param>
    /// <param name="isExcluded">Returns whether to omit a path, given whether it is a directory.</param>
    internal static TrashRestoration Select(
        ITreeReader tree,
        TimeSpan age,
        DateTimeOffset now,
        bool isCopy = false,
        Func<TreePath, bool, bool>? isExcluded = null
    )
    {
        // The command that Graft suggests after a wipe must still work when the operator arrives hours later.
        TrashFolder[] folders = TrashFolder.List(tree);
        DateTimeOffset end = Trash.AwaitsRestore(tree) && folders is [.., var newest] ? newest.Time : now;
        return new TrashRestoration(
            tree,
            [
                .. folders
                    .Where(folder => age > TimeSpan.Zero && end - folder.End < age)
                    .Select(static folder => folder.Path)
                    .Reverse(),
            ],
            isCopy,
            isExcluded
        );
    }

    /// <summary>Selects the outside deletions that a leader of release 0.6.0 had not made final.</summary>
    internal static TrashRestoration OfLegacy(ITreeReader tree) => new(tree, [TreePath.Trash], isCopy: false);

    /// <summary>Puts the entries back, and lets an application that is waiting after a wipe start.</summary>
    /// <param name="run">A run without an application.</param>
    /// <param name="time">The clock.</param>
    /// <exception cref="BatchRefusedException">Some entries may remain, which another restoration selects.</exception>
    internal async Task ApplyAsync(PageRun run, TimeProvider time)
    {
        var sender = new BatchSender(run, time);
        await sender.ApplyAsync(Operations);
        await sender.ApplyAsync([
            .. Trash.AwaitsRestore(_tree) ? Trash.PlanAwaiting(false) : [],
            .. _folders
                .Where(folder => _tree.Measure(folder).Files == 0)
                .Select(static folder => new PlannedOperation(default, batch => batch.TryAddDelete(folder))),
        ]);
    }

    // Merges the stored versions of a directory. The entries of the one that has been moved need no operation.
    private void Visit(TreePath directory, TreePath[] sources, TreePath? moved)
    {
        ILookup<TreePath, Stored> children = sources
            .SelectMany(source => _tree.List(source).Select(child => new Stored(source.Child(child.Name), child.Entry)))
            .ToLookup(child => directory.Child(child.Path.Name.Span));
        foreach (IGrouping<TreePath, Stored> versions in children)
        {
            (TreePath path, Stored newest) = (versions.Key, versions.First());
            TreePath[] directories = [.. versions.Where(IsDirectory).Select(static each => each.Path)];
            bool isCarried = newest.Path.Parent == moved;
            if (!_isCopy && _tree.TryFind(path, out TreeEntry present))
            {
                bool merges = present is { Kind: TreeEntryKind.Directory, IsIncomplete: false };
                Skipped += merges && IsDirectory(newest) ? 0 : 1;
                Visit(path, merges ? directories : [], moved: null);
            }
            else if (
                (!IsDirectory(newest) && DatabaseCompanions.IsCompanion(path, IsDatabase))
                || _isExcluded?.Invoke(path, IsDirectory(newest)) == true
            )
            {
                // A WAL or journal from another moment would corrupt the database. An excluded entry would reach no
                // machine's directory, and could never be deleted again.
                _discards.AddRange(isCarried ? [new(path, batch => batch.TryAddDelete(newest.Path))] : []);
            }
            else if (_isCopy || !path.IsRoot)
            {
                Entries.Add((path, newest.Path));
                Size += TreeSize.Of(newest.Entry);
                _moves.AddRange(isCarried ? [] : [new(path, batch => batch.TryAddMove(newest.Path, path))]);
                Visit(path, IsDirectory(newest) ? directories : [], newest.Path);
            }
        }

        static bool IsDirectory(Stored stored) => stored.Entry.Kind == TreeEntryKind.Directory;

        bool IsDatabase(TreePath path) => IsSqlite(path) || children[path].Any(each => IsSqlite(each.Path));
    }

    // A database that the application hasn't written to is an ordinary file.
    private bool IsSqlite(TreePath path)
    {
        using ITreeContent? content = _tree.Open(path);
        Span<byte> header = stackalloc byte[SqliteHeader.Length];
        return content is not null
            && (
                content.Entry.Kind == TreeEntryKind.Database
                || header[..content.Read(0, header)].SequenceEqual(SqliteHeader)
            );
    }

    private readonly record struct Stored(TreePath Path, TreeEntry Entry);
}
