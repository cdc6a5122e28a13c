using Graft.Swarm;

namespace Graft.DatabasePages.Tests.Simulated;

/// <summary>Predicts the files after a failover. Each file must contain one byte that identifies it.</summary>
/// <remarks>
/// A published file that an outside process deletes must return, unless the application then uses its path or removes
/// a directory above it. A file that the application deletes must not return.
/// </remarks>
internal sealed class RestorationModel(ModelFileSystem files)
{
    private readonly Dictionary<byte, TrackedFile> _files = [];

    /// <summary>Precedes the application's deletion or rename.</summary>
    internal void OnCall(ModelInode inode, string? target, bool isHidden, bool mayLackEvent, bool isExchange = false)
    {
        string source = inode.Path;
        if (inode.Kind == LocalKind.Directory)
        {
            foreach (TrackedFile each in _files.Values)
            {
                if (target is not null)
                {
                    (each.Path, each.Published) = (Move(each.Path)!, Move(each.Published));
                    each.Unconfirmed = Move(each.Unconfirmed);
                }
                else if (each.IsLost && !isHidden && each.Path.StartsWith($"{source}/", StringComparison.Ordinal))
                {
                    each.IsOptional = true;
                }
            }

            return;
        }

        // If a rename had no event, a call at its source is indistinguishable from a retry after the rename failed.
        foreach (TrackedFile each in _files.Values.Where(each => each.Unconfirmed == source))
        {
            each.IsAmbiguous = true;
        }

        TrackedFile file = _files[inode.Data[0]];
        if (target is not null)
        {
            (file.Path, file.Unconfirmed) = (target, mayLackEvent ? source : null);
            if (!isExchange && files.Find(target) is { } replaced)
            {
                file.Replaced.AddRange([_files[replaced.Data[0]], .. _files[replaced.Data[0]].Replaced]);
            }
        }

        string? Move(string? path) =>
            path?.StartsWith($"{source}/", StringComparison.Ordinal) == true ? target + path[source.Length..] : path;
    }

    /// <summary>Precedes an outside process's deletion of everything at and below an inode.</summary>
    internal void OnOutsideDeletion(ModelInode top)
    {
        foreach (ModelInode inode in top.Walk().Where(static each => each.Kind == LocalKind.File))
        {
            // The files that it has replaced may return, because their replacement isn't published.
            TrackedFile file = _files[inode.Data[0]];
            file.IsLost = true;
            file.Replaced.ForEach(static each => each.IsOptional = true);
        }
    }

    internal void OnStep()
    {
        foreach (ModelInode inode in ListFiles())
        {
            _files.TryAdd(inode.Data[0], new TrackedFile { Path = inode.Path });
            foreach (TrackedFile each in _files.Values.Where(each => each.IsLost && each.Path == inode.Path))
            {
                each.IsOptional = true;
            }

            // Without an event, a file with the old name and inode number looks as if the rename had failed.
            foreach (TrackedFile each in _files.Values.Where(each => each.Number == inode.Number))
            {
                each.IsAmbiguous |= each is { IsLost: true, HadEvents: false } && each.Published == inode.Path;
            }
        }
    }

    internal void OnPublished()
    {
        foreach (TrackedFile file in _files.Values)
        {
            // A lost file is kept under its published name, unless another file has that name.
            if (file is { IsLost: true, Published: { } path })
            {
                file.Path = files.Find(path) is { Kind: LocalKind.File } ? $"{path}.restored" : path;
                (file.IsRequired, file.IsOptional) = (true, file.IsOptional || file.IsAmbiguous);
            }

            (file.Published, file.Unconfirmed, file.IsAmbiguous, file.HadEvents) = (null, null, false, true);
            file.Replaced.Clear();
        }

        foreach (ModelInode inode in ListFiles())
        {
            (_files[inode.Data[0]].Published, _files[inode.Data[0]].Number) = (inode.Path, inode.Number);
        }
    }

    /// <summary>Returns null if the contents of the restored tree are as predicted.</summary>
    internal string? Check(byte[] found)
    {
        byte[] required =
        [
            .. ListFiles().Select(static inode => inode.Data[0]),
            .. _files.Where(static each => each.Value is { IsRequired: true }).Select(static each => each.Key),
        ];
        byte[] certain = Array.FindAll(found, each => !_files[each].IsOptional);
        return required.Where(each => !_files[each].IsOptional).Order().SequenceEqual(certain)
            ? null
            : $"Lost [{string.Join(' ', required.Except(found).Where(each => !_files[each].IsOptional))}], "
                + $"revived [{string.Join(' ', certain.Except(required))}], found [{string.Join(' ', found)}]";
    }

    private IEnumerable<ModelInode> ListFiles() => files.Walk().Where(static each => each.Kind == LocalKind.File);

    private sealed class TrackedFile
    {
        internal required string Path { get; set; }

        /// <summary>The path at the last publication, after the renames of the directories above it.</summary>
        internal string? Published { get; set; }

        /// <summary>The source of the last rename, if that is unpublished and may have had no event.</summary>
        internal string? Unconfirmed
        {
            get;
            set => (field, HadEvents) = (value, HadEvents && value is null);
        }

        internal bool HadEvents { get; set; }

        internal ulong Number { get; set; }

        internal List<TrackedFile> Replaced { get; } = [];

        internal bool IsLost { get; set; }

        internal bool IsAmbiguous { get; set; }

        internal bool IsRequired { get; set; }

        internal bool IsOptional { get; set; }
    }
}
