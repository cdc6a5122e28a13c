using Graft.Swarm;

namespace Graft.DatabasePages.Tests.Simulated;

/// <summary>Predicts the files after a failover or a wipe. Each file must contain one identifying byte.</summary>
/// <remarks>
/// A published file that an outside process deletes must return after a wipe, unless its last path gets another file.
/// A file that the application deletes must not return after a failover. Unless the hints and events are ambiguous,
/// both rules apply to both kinds of restoration.
/// </remarks>
/// <param name="files">The file system.</param>
/// <param name="isOldSupervisor">Whether the hints of files lack their targets.</param>
internal sealed class RestorationModel(ModelFileSystem files, bool isOldSupervisor)
{
    private readonly Dictionary<byte, TrackedFile> _files = [];

    // The files and sources of the unpublished calls under the old supervisor, whose hints fit any event at their path.
    private readonly HashSet<TrackedFile> _withoutTarget = [];
    private readonly HashSet<string> _sources = [];
    private bool _mayBeMispaired;

    /// <summary>Precedes the application's deletion, or any process's rename.</summary>
    internal void OnCall(ModelInode inode, string? target, Remover caller, bool mayLackEvent)
    {
        string source = inode.Path;
        if (inode.Kind == LocalKind.Directory)
        {
            foreach (TrackedFile each in _files.Values)
            {
                if (target is not null)
                {
                    (each.Path, each.Published, each.Stored) = (
                        Move(each.Path)!,
                        Move(each.Published),
                        Move(each.Stored)
                    );
                    (each.Unconfirmed, each.Previous, each.Twin) = (
                        Move(each.Unconfirmed),
                        Move(each.Previous),
                        Move(each.Twin)
                    );
                    each.LostPaths.UnionWith(each.IsLost ? [each.Path] : []);
                }
                else if (each.IsLost && caller == Remover.Application)
                {
                    // A failover doesn't bring back a directory that the application has removed.
                    each.IsAmbiguous |= IsInside(each.Stored ?? each.Path);
                }
            }

            return;
        }

        TrackedFile file = Touch(inode, caller);
        if (target is null)
        {
            file.IsDeleted = true;
            file.IsAmbiguous |= caller == Remover.Hidden;

            // This equals a rename over the file, whose stored contents return if that path is then lost.
            if (file.Partner is { } partner)
            {
                partner.Replaced.AddRange([file, .. file.Replaced]);
                file.Replaced.ForEach(each => each.MayReturn |= partner.IsLost);
                file.MayReturn |= partner.IsLost && file.Published == partner.Path;
                file.MayReturnAfterWipe |= file.Published == partner.Path;
            }

            return;
        }

        bool isAnnounced = caller == Remover.Application && !isOldSupervisor;
        TrackedFile? replaced = files.Find(target) is { } other ? _files[other.Data[0]] : null;
        file.Replaced.AddRange(replaced is null ? [] : [replaced, .. replaced.Replaced]);
        foreach (TrackedFile each in _files.Values.Where(each => each.Twin == target && each != file))
        {
            each.IsAmbiguous = true;
        }

        if (!isAnnounced && file.Previous == target)
        {
            // A rename and its reversal look like an exchange.
            (file.Twin, file.IsSwapped) = (source, true);
        }

        (file.Path, file.Partner, file.Previous) = (target, null, isAnnounced ? null : source);
        (file.Unconfirmed, file.IsRenamedFromOutside) = (mayLackEvent ? source : null, caller == Remover.Outside);

        bool IsInside(string? path) => path?.StartsWith($"{source}/", StringComparison.Ordinal) == true;

        string? Move(string? path) => IsInside(path) ? target + path![source.Length..] : path;
    }

    /// <summary>Precedes the application's exchange of two files.</summary>
    internal void OnExchange(ModelInode first, ModelInode second, Remover caller)
    {
        (TrackedFile one, TrackedFile other) = (Touch(first, caller), Touch(second, caller));
        bool isAnnounced = caller == Remover.Application && !isOldSupervisor;
        foreach (
            (TrackedFile file, TrackedFile partner, string path) in new[]
            {
                (one, other, second.Path),
                (other, one, first.Path),
            }
        )
        {
            (file.Path, file.Partner, file.Previous, file.Unconfirmed) = (
                path,
                isAnnounced ? partner : null,
                null,
                null
            );
            file.IsSwapped |= !isAnnounced;
            file.IsAmbiguous |= !isAnnounced;
        }
    }

    /// <summary>Precedes an outside process's deletion of everything at and below an inode.</summary>
    internal void OnOutsideDeletion(ModelInode top, bool isDuringHiddenCall)
    {
        foreach (ModelInode inode in top.Walk().Where(static each => each.Kind == LocalKind.File))
        {
            // The files that it has replaced may return, because their replacement isn't published.
            TrackedFile file = isDuringHiddenCall ? Touch(inode, Remover.Hidden) : _files[inode.Data[0]];
            _mayBeMispaired |= _sources.Contains(inode.Path);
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
            foreach (TrackedFile each in _files.Values.Where(static each => each.IsLost))
            {
                // Only an ambiguous file doesn't follow the renames of its directory.
                each.IsSuperseded |=
                    each.Path == inode.Path || (each.IsAmbiguous && each.LostPaths.Contains(inode.Path));

                // Without an event, a file with the old name and inode number looks as if the rename had failed.
                // An editor also leaves a new file at the old name.
                each.IsAmbiguous |=
                    each.Published == inode.Path
                    && ((each.Number == inode.Number && !each.HadEvents) || each.IsRenamedFromOutside);
            }
        }
    }

    /// <param name="mayLackEvents">Whether any events since the previous publication may have been lost.</param>
    internal void OnPublished(bool mayLackEvents)
    {
        foreach (TrackedFile file in _files.Values)
        {
            file.IsAmbiguous |= (mayLackEvents || _mayBeMispaired) && _withoutTarget.Contains(file);
            if (file is { IsLost: true, Published: { } path })
            {
                (file.Stored, file.IsRequired) = (path, true);
            }

            // The files that it has replaced share its fate.
            foreach (TrackedFile each in file.Replaced.Append(file))
            {
                each.MayReturnAfterWipe |= file.IsAmbiguous || file.IsSwapped;
            }

            // After an unannounced exchange, a lost name returns with its stored contents, although they have moved.
            file.MayReturn |= file is { IsSwapped: true, IsDeleted: false };
            (file.Published, file.Unconfirmed, file.Previous, file.Twin, file.Partner) = (null, null, null, null, null);
            (file.IsAmbiguous, file.IsSwapped) = (file.IsAmbiguous && file.IsLost, false);
            (file.HadEvents, file.IsRenamedFromOutside) = (true, false);
            file.Replaced.Clear();
        }

        _withoutTarget.Clear();
        _sources.Clear();
        _mayBeMispaired = false;
        foreach (ModelInode inode in ListFiles())
        {
            (_files[inode.Data[0]].Published, _files[inode.Data[0]].Number) = (inode.Path, inode.Number);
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

    private TrackedFile Touch(ModelInode inode, Remover caller)
    {
        // If a rename had no event, a call at its source is indistinguishable from a retry after the rename failed.
        foreach (TrackedFile each in _files.Values)
        {
            each.IsAmbiguous |= each.Unconfirmed == inode.Path || each.Twin == inode.Path;
        }

        TrackedFile file = _files[inode.Data[0]];
        _withoutTarget.UnionWith(isOldSupervisor ? [file] : []);
        _sources.UnionWith(caller == Remover.Application ? [inode.Path] : []);
        _mayBeMispaired |= caller == Remover.Outside;
        return file;
    }

    private IEnumerable<ModelInode> ListFiles() => files.Walk().Where(static each => each.Kind == LocalKind.File);

    private sealed class TrackedFile
    {
        internal required string Path { get; set; }

        /// <summary>The path at the last publication, after the renames of the directories above it.</summary>
        internal string? Published { get; set; }

        /// <summary>The path of a lost file in the trash.</summary>
        internal string? Stored { get; set; }

        /// <summary>The values of <see cref="Path"/> since the file was lost.</summary>
        internal HashSet<string> LostPaths { get; } = [];

        /// <summary>The source of the last rename, if that is unpublished and may have had no event.</summary>
        internal string? Unconfirmed
        {
            get;
            set => (field, HadEvents) = (value, HadEvents && value is null);
        }

        /// <summary>The source of the last rename, if that is unpublished and no hint has its target.</summary>
        internal string? Previous { get; set; }

        /// <summary>The path from which such a rename was reversed.</summary>
        internal string? Twin { get; set; }

        /// <summary>The other file, if the last rename was an announced exchange.</summary>
        internal TrackedFile? Partner { get; set; }

        internal bool HadEvents { get; set; }

        internal bool IsRenamedFromOutside { get; set; }

        internal bool IsSwapped { get; set; }

        internal ulong Number { get; set; }

        internal List<TrackedFile> Replaced { get; } = [];

        internal bool IsLost { get; set; }

        internal bool IsDeleted { get; set; }

        /// <summary>Whether another history with the same hints and events gives the file a different fate.</summary>
        internal bool IsAmbiguous { get; set; }

        internal bool IsRequired { get; set; }

        internal bool IsSuperseded { get; set; }

        internal bool MayReturn { get; set; }

        internal bool MayReturnAfterWipe { get; set; }
    }
}
