namespace Graft.Supervisor;

/// <summary>
/// Finds the replicated files that a sync covers, and reports them to the node, because their writes to mapped memory
/// have caused no inotify event.
/// </summary>
/// <remarks>
/// /proc shows only the name under which a file was opened. A file with any other name may be replicated under that
/// one, which the node finds by the inode number.
/// </remarks>
/// <param name="files">The records of the files.</param>
/// <param name="databases">The databases, which only their commits replicate.</param>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
internal sealed class SyncedFiles(WrittenFiles files, IGuardedDatabases databases, RunRoots roots, NodeSocket node)
{
    // The inode numbers of the files that were mapped since the last sync. Dirty pages outlive their mapping.
    private readonly HashSet<ulong> _mapped = [];
    private readonly CallerPath _path = new();
    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];

    /// <summary>Records a writable mapping.</summary>
    internal void OnMap(int thread, WrittenFile file)
    {
        (file.IsMapped, file.Mapper) = (true, thread);
        _mapped.Add(file.Identity.Number);
    }

    internal void Forget(FileIdentity file) => _mapped.Remove(file.Number);

    /// <summary>Returns false if a descriptor is certainly not of a replicated directory or ordinary file.</summary>
    internal bool MayBeReplicated(int thread, int descriptor, in FileStatus status) =>
        !IsDatabase(status)
        && _path.TryResolveDescriptor(thread, descriptor, status)
        && status.Kind switch
        {
            FileKind.Directory => roots.IsReplicated(_path.Real, isDirectory: true),
            FileKind.Regular => HasOtherName(_path.Real, status)
                || (roots.IsReplicated(_path.Real) && !IsSuperJournal(_path.Real)),
            _ => false,
        };

    /// <summary>Reports the files of a sync, and returns whether the call must wait for their replication.</summary>
    /// <param name="call">The sync.</param>
    /// <param name="status">The status of the call's descriptor, if the call has one that can be examined.</param>
    internal bool Report(in Notification call, FileStatus? status)
    {
        switch ((SystemCall)call.Number)
        {
            case SystemCall.FlushMemory:
                return ReportMemory(call.Process, ByteRange.OfArguments(call.Argument0, call.Argument1));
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

    private static bool IsDeleted(ReadOnlySpan<byte> path) => path.EndsWith(" (deleted)"u8);

    private bool IsDatabase(in FileStatus status) =>
        databases.TryFind(status.Identity, out int database, out _) && databases.IsPromoted(database);

    // SQLite appends "-mj" and nine hexadecimal digits to the name of the main database (vdbeCommit).
    private bool IsSuperJournal(ReadOnlySpan<byte> path) =>
        path.Length > 12 && path[^12..].StartsWith("-mj"u8) && IsDatabase(DatabasePath.Examine(path[..^12]));

    private bool ReportFile(in Notification call, FileStatus? examined, ByteRange range)
    {
        int descriptor = unchecked((int)call.Argument0);
        if (examined is not { } status)
        {
            // A process that can't be inspected may be syncing any file.
            return ProcessFolder.TryExamine(call.Process, descriptor, out _) || Linux.Error != Linux.NoEntry;
        }

        bool isReplicated = MayBeReplicated(call.Process, descriptor, status);
        if (!isReplicated || status.Kind != FileKind.Regular)
        {
            return isReplicated;
        }

        WrittenFile? file = files.Find(status.Identity);
        if (
            file is { HasReadOnlyMapping: true, IsMapped: false }
            && SharedMapping.CanWrite(call.Process, status.Identity.Number)
        )
        {
            OnMap(call.Process, file);
        }

        if (file is { IsMapped: true })
        {
            file.Ranges.Add(range);
        }

        if (HasOtherName(_path.Real, status) || file is not { IsMapped: false, IsUntracked: false })
        {
            node.SendSynced(status.Identity.Number);
        }

        SendName(_path.Real);
        return true;
    }

    private bool ReportMemory(int thread, ByteRange addresses)
    {
        bool isReplicated = false;
        foreach (SharedMapping mapping in SharedMapping.List(thread))
        {
            long from = Math.Max(addresses.From, mapping.Addresses.From);
            long length = Math.Min(addresses.To, mapping.Addresses.To) - from;
            if (length > 0)
            {
                // The kernel writes whole pages.
                length += -length & (Environment.SystemPageSize - 1);
                long offset = unchecked(mapping.Offset + (from - mapping.Addresses.From));
                isReplicated |= ReportMapping(mapping, ByteRange.Of(offset, length));
            }
        }

        return isReplicated;
    }

    private void ReportAll()
    {
        ReportInodes(_mapped, ByteRange.StartingAt(0));
        _mapped.Clear();
        var tree = new ProcessTree();
        tree.Read();
        foreach (SharedMapping mapping in tree.Processes.Where(tree.IsDescendant).SelectMany(SharedMapping.List))
        {
            if (mapping.IsWritable && ReportMapping(mapping, ByteRange.StartingAt(0)))
            {
                _mapped.Add(mapping.Inode);
            }
        }
    }

    private bool ReportMapping(SharedMapping mapping, ByteRange range)
    {
        if (mapping.IsAnonymous || mapping.Path.Length >= CallerPath.LengthMax)
        {
            return false;
        }

        FileStatus status = DatabasePath.Examine(mapping.Path);
        if (status.Identity.Number != mapping.Inode)
        {
            // The name is gone, or was changed a moment ago.
            ReportInodes([mapping.Inode], range);
        }

        if (status.Kind != FileKind.Regular || !(status.LinkCount > 1 || roots.IsReplicated(mapping.Path)))
        {
            return status.Identity.Number != mapping.Inode;
        }

        WrittenFile file = files.GetWatched(status, mapping.Path);
        file.IsMapped = true;
        file.Ranges.Add(range);
        node.SendSynced(status.Identity.Number);
        SendName(mapping.Path);
        return true;
    }

    // The node compares all of a changed file that has no record.
    private void ReportInodes(HashSet<ulong> inodes, ByteRange range)
    {
        foreach (WrittenFile file in files.All.Where(file => inodes.Contains(file.Identity.Number)))
        {
            file.IsMapped = true;
            file.Ranges.Add(range);
        }

        foreach (ulong inode in inodes)
        {
            node.SendSynced(inode);
        }
    }

    // Inode numbers are ambiguous across file systems, and a node of release 0.4.0 ignores them.
    private void SendName(ReadOnlySpan<byte> path)
    {
        if (!IsDeleted(path) && roots.TryGetTreePath(path, _treePath, out int length))
        {
            node.SendHint(HintKind.Synced, 0, _treePath.AsSpan(0, length));
        }
    }
}
