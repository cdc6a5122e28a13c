using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>Predicts the files after a failover or a wipe. Each file must contain one identifying byte.</summary>
/// <remarks>
/// A published file that an outside process deletes must return after a wipe, unless its last path gets another file.
/// A file that the application deletes must not return after a failover, and no other file may take its path. Unless
/// the hints and events are ambiguous, both rules apply to both kinds of restoration.
/// </remarks>
/// <param name="files">The file system.</param>
internal sealed class RestorationModel(ModelFileSystem files)
{
    private readonly Dictionary<byte, TrackedFile> _files = [];

    // The unpublished exchanges and reversed renames without hints: their files, and the temporary path.
    private readonly List<(TrackedFile[] Files, string Path)> _reversals = [];

    // The paths whose last file the application has deleted, unless a directory above them has moved or gone since.
    private readonly HashSet<string> _deletedPaths = [];

    // The targets of directory renames, where the files of a lost directory join those of another one.
    private readonly HashSet<string> _mergedPaths = [];

    /// <summary>Precedes the application's deletion, or any process's rename.</summary>
    internal void OnCall(ModelInode inode, string? target, Remover caller)
    {
        string source = inode.Path;
        if (inode.Kind == LocalKind.Directory)
        {
            _deletedPaths.RemoveWhere(IsInside);
            _mergedPaths.UnionWith(target is null ? [] : [target]);
            foreach (TrackedFile each in _files.Values)
            {
                if (target is not null)
                {
                    (each.Path, each.Published, each.Stored) = (
                        Move(each.Path)!,
                        Move(each.Published),
                        Move(each.Stored)
                    );
                    (each.Previous, each.Saved) = (Move(each.Previous), Move(each.Saved));
                    each.LostPaths.UnionWith(each.IsLost ? [each.Path] : []);
                }
                else if (each.IsLost && caller == Remover.Application)
                {
                    // A failover doesn't bring back a directory that the application has removed.
                    each.IsAmbiguous |= IsInside(each.Stored ?? each.Path) || IsInside(each.Saved);
                }
            }

            return;
        }

        TrackedFile file = _files[inode.Data[0]];
        if (target is null)
        {
            _deletedPaths.UnionWith(file.Partner is null ? [source] : []);
            file.IsDeleted = true;
            file.IsAmbiguous |= caller == Remover.Hidden;

            // This equals a rename over the file, whose stored contents return if that path is then lost.
            if (file.Partner is { } partner && caller == Remover.Application)
            {
                partner.Replaced.AddRange([file, .. file.Replaced]);
                file.Replaced.ForEach(each => each.MayReturn |= partner.IsLost);
                (file.IsUnlinked, partner.Saved) = (true, partner.Path);
                file.MayReturnAfterWipe |= file.Published == partner.Path;
            }

            return;
        }

        TrackedFile? replaced = files.Find(target) is { } other ? _files[other.Data[0]] : null;
        file.Replaced.AddRange(replaced is null ? [] : [replaced, .. replaced.Replaced]);
        _reversals.FindAll(each => each.Path == target).ForEach(each => GiveUp(each.Files));
        if (file.Previous == target && caller != Remover.Application)
        {
            _reversals.Add(([file, .. file.Replaced], source));
        }

        (file.Path, file.Partner, file.Previous) = (target, null, caller == Remover.Application ? null : source);
        file.IsRenamedFromOutside = caller == Remover.Outside;

        bool IsInside(string? path) => path?.StartsWith($"{source}/", StringComparison.Ordinal) == true;

        string? Move(string? path) => IsInside(path) ? target + path![source.Length..] : path;
    }

    /// <summary>Precedes the application's exchange of two files.</summary>
    internal void OnExchange(ModelInode first, ModelInode second, Remover caller)
    {
        (TrackedFile one, TrackedFile other) = (_files[first.Data[0]], _files[second.Data[0]]);
        (one.Path, one.Partner, one.Previous) = (second.Path, other, null);
        (other.Path, other.Partner, other.Previous) = (first.Path, one, null);
        if (caller != Remover.Application)
        {
            _reversals.Add(([one, other, .. one.Replaced, .. other.Replaced], second.Path));
        }
    }

    /// <summary>Precedes an outside process's deletion of everything at and below an inode.</summary>
    internal void OnOutsideDeletion(ModelInode top, bool isDuringHiddenCall)
    {
        foreach (ModelInode inode in top.Walk().Where(static each => each.Kind == LocalKind.File))
        {
            // The files that it has replaced may return, because their replacement isn't published.
            TrackedFile file = _files[inode.Data[0]];
            (file.IsLost, file.IsAmbiguous) = (true, file.IsAmbiguous || isDuringHiddenCall);
            file.LostPaths.Add(file.Path);
            file.Replaced.ForEach(each => each.MayReturn |= !each.IsDeleted || each.Published == file.Path);
        }
    }

    internal void OnStep()
    {
        foreach (ModelInode inode in ListFiles())
        {
            _files.TryAdd(inode.Data[0], new TrackedFile { Path = inode.Path });
            _deletedPaths.Remove(inode.Path);
            foreach (TrackedFile each in _files.Values.Where(static each => each.IsLost))
            {
                // Only an ambiguous file doesn't follow the renames of its directory.
                each.IsSuperseded |=
                    each.Path == inode.Path || (each.IsAmbiguous && each.LostPaths.Contains(inode.Path));

                // An editor also leaves a new file at the old name.
                each.IsAmbiguous |= each.Published == inode.Path && each.IsRenamedFromOutside;
            }
        }
    }

    /// <param name="mayLackEvents">Whether any events since the previous publication may have been lost.</param>
    internal void OnPublished(bool mayLackEvents)
    {
        GiveUp(_reversals.Where(_ => mayLackEvents).SelectMany(static each => each.Files));
        _reversals.Clear();
        foreach (TrackedFile file in _files.Values)
        {
            if (file is { IsLost: true, Published: { } path })
            {
                (file.Stored, file.IsRequired) = (path, true);
                file.IsAmbiguous |= file.IsSwapped;
            }

            file.MayReturn |= file.IsUnlinked && _files.Values.Any(each => each.IsLost && each.Path == file.Published);

            // The files that it has replaced share its fate.
            foreach (TrackedFile each in file.Replaced.Append(file))
            {
                each.MayReturnAfterWipe |= file.IsAmbiguous;
            }

            (file.MayReturn, file.IsSwapped) = (file.MayReturn || file.IsSwapped, false);
            (file.Published, file.Previous, file.Partner) = (null, null, null);
            file.Saved = file.IsLost ? file.Saved : null;
            (file.IsAmbiguous, file.IsRenamedFromOutside) = (file.IsAmbiguous && file.IsLost, false);
            file.Replaced.Clear();
        }

        foreach (ModelInode inode in ListFiles())
        {
            _files[inode.Data[0]].Published = inode.Path;
        }
    }

    /// <summary>Returns null if the contents of the restored tree are as predicted.</summary>
    internal string? Check(byte[] found, bool isWipe)
    {
        HashSet<byte> present = [.. ListFiles().Select(static inode => inode.Data[0])];
        (List<byte> lost, List<byte> revived) = ([], []);
        foreach ((byte id, TrackedFile file) in _files)
        {
            int count = found.Count(each => each == id);
            bool mustReturn = file is { IsRequired: true, IsSuperseded: false } && (isWipe || !file.IsAmbiguous);
            bool mayReturn = file.IsLost || file.MayReturn || (isWipe && file.MayReturnAfterWipe);
            lost.AddRange(count == 0 && (mustReturn || present.Contains(id)) ? [id] : []);
            revived.AddRange(count > (present.Contains(id) ? 1 : 0) && !mayReturn ? [id] : []);
        }

        return lost.Count + revived.Count == 0
            ? null
            : $"A {(isWipe ? "wipe" : "failover")} lost [{string.Join(' ', lost)}] and revived "
                + $"[{string.Join(' ', revived)}], leaving [{string.Join(' ', found)}]";
    }

    /// <summary>Returns null unless a failover restores a file at a path that the application has deleted.</summary>
    internal string? CheckPaths(IEnumerable<string> restored) =>
        restored
            .Where(path => !_mergedPaths.Any(each => path.StartsWith($"{each}/", StringComparison.Ordinal)))
            .FirstOrDefault(_deletedPaths.Contains)
            is { } revived
            ? $"A failover revived {revived}"
            : null;

    // Nothing shows whether these files were exchanged, so only a wipe must restore them.
    private static void GiveUp(IEnumerable<TrackedFile> swapped)
    {
        foreach (TrackedFile file in swapped)
        {
            file.IsSwapped = true;
        }
    }

    private IEnumerable<ModelInode> ListFiles() => files.Walk().Where(static each => each.Kind == LocalKind.File);

    private sealed class TrackedFile
    {
        internal required string Path { get; set; }

        /// <summary>The path at the last publication, after the renames of the directories above it.</summary>
        internal string? Published { get; set; }

        /// <summary>The path of a lost file in the trash.</summary>
        internal string? Stored { get; set; }

        /// <summary>The path at which the file has replaced an exchanged one. The trash may keep it there.</summary>
        internal string? Saved { get; set; }

        /// <summary>The values of <see cref="Path"/> since the file was lost.</summary>
        internal HashSet<string> LostPaths { get; } = [];

        /// <summary>The source of the last rename, if that is unpublished and no hint has its target.</summary>
        internal string? Previous { get; set; }

        /// <summary>The other file, if the last rename was an exchange.</summary>
        internal TrackedFile? Partner { get; set; }

        internal bool IsRenamedFromOutside { get; set; }

        internal bool IsSwapped { get; set; }

        internal List<TrackedFile> Replaced { get; } = [];

        internal bool IsLost { get; set; }

        internal bool IsDeleted { get; set; }

        /// <summary>Whether the file was deleted right after an exchange.</summary>
        internal bool IsUnlinked { get; set; }

        /// <summary>Whether another history with the same hints and events gives the file a different fate.</summary>
        internal bool IsAmbiguous { get; set; }

        internal bool IsRequired { get; set; }

        internal bool IsSuperseded { get; set; }

        internal bool MayReturn { get; set; }

        internal bool MayReturnAfterWipe { get; set; }
    }
}
