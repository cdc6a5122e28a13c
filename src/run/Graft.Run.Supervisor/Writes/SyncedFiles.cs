namespace Graft.Run.Supervisor;

/// <summary>
/// Finds the replicated files that a sync covers, and reports them to the node, because their writes to mapped memory
/// have caused no inotify event.
/// </summary>
/// <remarks>
/// /proc shows only the name under which a file was opened. A file with any other name may be replicated under that
/// one, which the node finds by the inode number.
/// </remarks>
/// <param name="files">The records of the files.</param>
/// <param name="search">Finds out which mappings are gone.</param>
/// <param name="databases">The databases, which only their commits replicate.</param>
/// <param name="roots">The replicated directories.</param>
/// <param name="mounts">The mounts of those directories.</param>
/// <param name="node">The connection to the node.</param>
/// <param name="report">Receives the explanation when syncs are slow.</param>
internal sealed class SyncedFiles(
    WrittenFiles files,
    MappingSearch search,
    IGuardedDatabases databases,
    RunRoots roots,
    RootMounts mounts,
    NodeSocket node,
    Action<string> report
)
{
    // The inode numbers of the files that were mapped since the last sync. Dirty pages outlive their mapping.
    private readonly HashSet<ulong> _mapped = [];
    private readonly HiddenMappings _hidden = new(roots, databases);
    private readonly CallerPath _path = new();
    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];

    /// <summary>Whether a process that can't be inspected has opened a file that it could map for writing.</summary>
    internal bool HasHiddenWriter { get; set; }

    /// <summary>Records a writable mapping.</summary>
    internal void OnMap(int thread, WrittenFile file)
    {
        file.WritableMapping.Set();
        file.Mapper = thread;
        _mapped.Add(file.Identity.Number);
    }

    /// <summary>Records an <c>mprotect</c> or <c>mremap</c>, after which the mappings may be written.</summary>
    /// <remarks>With a length of 0, <c>mremap</c> duplicates a mapping.</remarks>
    internal void OnMappingChange(in Notification call) =>
        ReportMemory(call.Process, ByteRange.OfArguments(call.Argument0, Math.Max(1, call.Argument1)));

    internal void Forget(FileIdentity file) => _mapped.Remove(file.Number);

    /// <summary>Returns false if a descriptor is certainly not of a replicated directory or ordinary file.</summary>
    internal bool MayBeReplicated(int thread, int descriptor, in FileStatus status) =>
        !IsDatabase(status)
        && _path.TryResolveDescriptor(thread, descriptor, status)
        && status.Kind is FileKind.Directory or FileKind.Regular
        && MayBeReplicated(thread, _path.Real, status);

    /// <summary>Returns false if the file at a thread's path certainly has no replicated name.</summary>
    internal bool MayBeReplicated(int thread, ReadOnlySpan<byte> path, in FileStatus status) =>
        status.Kind == FileKind.Directory
            ? !mounts.FindReplicated(thread, path, isDirectory: true).IsEmpty
            : (!mounts.FindReplicated(thread, path).IsEmpty && !IsSuperJournal(path))
                || (HasOtherName(path, status) && mounts.MayShareFileSystem(thread, path));

    /// <summary>Returns whether replication makes everything durable that a sync covers.</summary>
    /// <remarks>
    /// A directory can have excluded entries, and a file with an unreplicated name may have no other. The kernel
    /// rejects a descriptor with <c>O_PATH</c>.
    /// </remarks>
    internal bool IsOnlyReplicated(in Notification call, in FileStatus status)
    {
        int descriptor = unchecked((int)call.Argument0);
        return (SystemCall)call.Number is SystemCall.Flush or SystemCall.FlushData
            && status is { Kind: FileKind.Regular, LinkCount: 1 }
            && _path.TryResolveDescriptor(call.Process, descriptor, status)
            && !IsDeleted(_path.Real)
            && !mounts.FindReplicated(call.Process, _path.Real).IsEmpty
            && ProcessFolder.TryReadPosition(call.Process, descriptor, out _, out int flags)
            && (flags & Linux.PathOnly) == 0;
    }

    /// <summary>Reports the files of a sync, and returns whether the call must wait for their replication.</summary>
    /// <param name="call">The sync.</param>
    /// <param name="status">The status of the call's descriptor, if the call has one that can be examined.</param>
    internal bool Report(in Notification call, FileStatus? status)
    {
        switch ((SystemCall)call.Number)
        {
            case SystemCall.FlushMemory:
                return ReportMemory(call.Process, ByteRange.OfArguments(call.Argument0, call.Argument1));
            case SystemCall.FlushFileSystem when IsOnOtherFileSystem(call.Process, unchecked((int)call.Argument0)):
                return false;
            case SystemCall.FlushAll or SystemCall.FlushFileSystem:
                ReportAll();
                return true;
            case SystemCall.FlushRange:
                // A length of 0 means the rest of the file (sync_file_range(2)).
                ulong length = call.Argument2 == 0 ? long.MaxValue : call.Argument2;
                return ReportFile(call, status, ByteRange.OfArguments(call.Argument1, length))
                    && (call.Argument3 & Linux.WaitForRange) != 0;
            default:
                return ReportFile(call, status, ByteRange.StartingAt(0));
        }
    }

    private static bool HasOtherName(ReadOnlySpan<byte> path, in FileStatus status) =>
        status.LinkCount > 1 || IsDeleted(path);

    internal static bool IsMappable(int thread, int descriptor) =>
        ProcessFolder.TryReadPosition(thread, descriptor, out _, out int flags) && (flags & Linux.ReadWrite) != 0;

    private static bool IsDeleted(ReadOnlySpan<byte> path) => path.EndsWith(" (deleted)"u8);

    private bool IsDatabase(in FileStatus status) =>
        databases.TryFind(status.Identity, out int database, out _) && databases.IsPromoted(database);

    // SQLite appends "-mj" and nine hexadecimal digits to the name of the main database (vdbeCommit).
    private bool IsSuperJournal(ReadOnlySpan<byte> path) =>
        path.Length > 12 && path[^12..].StartsWith("-mj"u8) && IsDatabase(DatabasePath.Examine(path[..^12]));

    private bool IsOnOtherFileSystem(int thread, int descriptor) =>
        ProcessFolder.TryExamine(thread, descriptor, out FileStatus status)
        && _path.TryResolveDescriptor(thread, descriptor, status)
        && !mounts.MayShareFileSystem(thread, _path.Real);

    private bool ReportFile(in Notification call, FileStatus? examined, ByteRange range)
    {
        int descriptor = unchecked((int)call.Argument0);
        if (examined is not { } status)
        {
            // A process that can't be inspected may be syncing any file.
            bool mayBeOpen = ProcessFolder.TryExamine(call.Process, descriptor, out _) || Linux.Error != Linux.NoEntry;
            if (mayBeOpen)
            {
                ReportAll();
            }

            return mayBeOpen;
        }

        bool isReplicated = MayBeReplicated(call.Process, descriptor, status);
        if (!isReplicated || status.Kind != FileKind.Regular)
        {
            return isReplicated;
        }

        WrittenFile? file = files.Find(status.Identity);

        // No record shows the mappings of a hidden process, or of a descriptor that came over a socket.
        bool mayBeMapped =
            HasHiddenWriter
            || (
                file is { HasAppender: false }
                && !TrackedDescriptors.ReportsAllWrites(descriptor)
                && IsMappable(call.Process, descriptor)
            );
        if (file is not null && (file.IsMapped || mayBeMapped))
        {
            file.AddUnseen(
                range,
                HasHiddenWriter || (file is { IsMapped: true, Mapper: 0 } && search.IsDenied)
                        ? ComparisonCause.HiddenProcess
                    : file.IsMapped ? ComparisonCause.Mapping
                    : ComparisonCause.UntrackedDescriptor
            );
        }

        bool needsInode =
            mayBeMapped || HasOtherName(_path.Real, status) || file is not { IsMapped: false, IsUntracked: false };
        if (needsInode)
        {
            node.SendSynced(status.Identity.Number);
        }

        // Any other file has had an event for each write, so its sync needs no round if it is unchanged.
        if (needsInode || file is { HasReadOnlyMapping: true } or { HasAppender: true })
        {
            SendName(mounts.FindReplicated(call.Process, _path.Real));
        }

        if (
            file is { IsMapped: true, Mapper: 0 }
            && status.Length > WrittenFile.UnwatchedBytesMax
            && range == ByteRange.StartingAt(0)
        )
        {
            search.Update();
            file.WritableMapping.OnReported();
        }

        return true;
    }

    private bool ReportMemory(int thread, ByteRange addresses)
    {
        if (SharedMapping.List(thread) is not { } mappings)
        {
            ReportAll();
            return true;
        }

        bool isReplicated = false;
        foreach (SharedMapping mapping in mappings)
        {
            long from = Math.Max(addresses.From, mapping.Addresses.From);
            long length = Math.Min(addresses.To, mapping.Addresses.To) - from;
            if (length > 0)
            {
                // The kernel writes whole pages.
                length += -length & (Environment.SystemPageSize - 1);
                long offset = unchecked(mapping.Offset + (from - mapping.Addresses.From));
                isReplicated |= ReportMapping(thread, mapping, ByteRange.Of(offset, length));
            }
        }

        return isReplicated;
    }

    private void ReportAll()
    {
        HashSet<ulong> inodes = [.. _mapped];
        _mapped.Clear();
        bool hasHidden = HasHiddenWriter;
        var tree = new ProcessTree();
        tree.Read();
        foreach (int process in tree.Processes.Where(tree.IsDescendant))
        {
            List<SharedMapping>? mappings = SharedMapping.List(process);
            hasHidden |= mappings is null;
            foreach (SharedMapping mapping in mappings ?? [])
            {
                if (mapping.IsWritable && ReportMapping(process, mapping, ByteRange.StartingAt(0)))
                {
                    _mapped.Add(mapping.Inode);
                }
            }

            inodes.UnionWith(ListMappable(process));
        }

        if (hasHidden)
        {
            report(
                "Graft can't inspect one of the application's processes, so syncs are slow: they search all replicated "
                    + "directories for changes. Run all processes as the same user with --run-as, or give the "
                    + "container the SYS_PTRACE capability."
            );
            foreach ((byte[] path, ulong inode) in _hidden.ListWritten())
            {
                inodes.Add(inode);
                SendName(path);
            }
        }

        // A mapping may have been writable for a while, and not every mprotect is intercepted.
        WrittenFile[] readOnly = [.. files.All.Where(static file => file.HasReadOnlyMapping)];
        inodes.UnionWith(readOnly.Select(static file => file.Identity.Number));
        ReportInodes(
            inodes,
            ByteRange.StartingAt(0),
            hasHidden ? ComparisonCause.HiddenProcess : ComparisonCause.Mapping
        );
        if (readOnly.Length > 0 && !hasHidden)
        {
            search.Update();
            Array.ForEach(readOnly, static file => file.ReadOnlyMapping.OnReported());
        }
    }

    // These files may have been mapped, written and unmapped without an intercepted call or an event.
    private IEnumerable<ulong> ListMappable(int process) =>
        UntrackedWriter
            .List(process, isInRun: true, roots)
            .Where(writer =>
                IsMappable(process, writer.Descriptor) && MayBeReplicated(process, writer.Descriptor, writer.File)
            )
            .Select(static writer => writer.File.Identity.Number);

    private bool ReportMapping(int thread, SharedMapping mapping, ByteRange range)
    {
        if (mapping.IsAnonymous || mapping.Path.Length >= CallerPath.LengthMax)
        {
            return false;
        }

        ReadOnlySpan<byte> replicated = mounts.FindReplicated(thread, mapping.Path);
        if (replicated.IsEmpty && !mounts.MayShareFileSystem(thread, mapping.Path))
        {
            return false;
        }

        ReadOnlySpan<byte> path = replicated.IsEmpty ? mapping.Path : replicated;
        FileStatus status = DatabasePath.Examine(path);
        if (status.Identity.Number != mapping.Inode)
        {
            // The name is gone, or was changed a moment ago.
            ReportInodes([mapping.Inode], range, ComparisonCause.Mapping, isMapped: true);
        }

        if (status.Kind != FileKind.Regular || (status.LinkCount <= 1 && replicated.IsEmpty))
        {
            return status.Identity.Number != mapping.Inode;
        }

        WrittenFile file = files.GetWatched(status, path);
        file.WritableMapping.Set();
        file.AddUnseen(range, ComparisonCause.Mapping);
        node.SendSynced(status.Identity.Number);
        SendName(path);
        return true;
    }

    // The node compares all of a changed file that has no record.
    private void ReportInodes(HashSet<ulong> inodes, ByteRange range, ComparisonCause cause, bool isMapped = false)
    {
        foreach (WrittenFile file in files.All.Where(file => inodes.Contains(file.Identity.Number)))
        {
            file.AddUnseen(range, cause);
            if (isMapped)
            {
                file.WritableMapping.Set();
            }
        }

        foreach (ulong inode in inodes)
        {
            node.SendSynced(inode);
        }
    }

    // Inode numbers are ambiguous across file systems.
    private void SendName(ReadOnlySpan<byte> path)
    {
        if (!IsDeleted(path) && roots.TryGetTreePath(path, _treePath, out int length))
        {
            node.SendHint(HintKind.Synced, 0, _treePath.AsSpan(0, length));
        }
    }
}
