namespace Graft.Supervisor;

/// <summary>Reports the calls that make writes to mapped memory durable. Such writes cause no inotify event.</summary>
/// <param name="files">The records of the files.</param>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
internal sealed class MappedFiles(WrittenFiles files, RunRoots roots, NodeSocket node)
{
    // The real paths of the files that were mapped since the last sync. Dirty pages outlive their mapping.
    private readonly Dictionary<FileIdentity, byte[]> _paths = [];
    private readonly CallerPath _path = new();
    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];

    /// <summary>Records a new writable mapping.</summary>
    internal void OnMap(int thread, int descriptor, in FileStatus status, WrittenFile file)
    {
        (file.IsMapped, file.Mapper) = (true, thread);
        if (_path.TryResolveDescriptor(thread, descriptor, status))
        {
            _paths[status.Identity] = _path.Real.ToArray();
        }
    }

    internal void OnRename(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        foreach ((FileIdentity file, byte[] path) in _paths)
        {
            if (path.AsSpan().StartsWith(from) && path.AsSpan(from.Length) is [] or [(byte)'/', ..])
            {
                _paths[file] = [.. to, .. path.AsSpan(from.Length)];
            }
        }
    }

    internal void Forget(FileIdentity file) => _paths.Remove(file);

    /// <summary>Handles <c>fsync</c> and similar calls, which also write the dirty pages of mappings.</summary>
    internal void SyncFile(int thread, int descriptor, in FileStatus status, ByteRange range)
    {
        if (_path.TryResolveDescriptor(thread, descriptor, status))
        {
            Report(_path.Real, range);
        }
    }

    /// <summary>Handles <c>msync</c>.</summary>
    internal void SyncMemory(int thread, ByteRange addresses)
    {
        foreach (SharedMapping mapping in SharedMapping.List(thread))
        {
            long from = Math.Max(addresses.From, mapping.Addresses.From);
            long length = Math.Min(addresses.To, mapping.Addresses.To) - from;
            if (length > 0)
            {
                // The kernel writes whole pages.
                length += -length & (Environment.SystemPageSize - 1);
                Report(mapping.Path, ByteRange.Of(unchecked(mapping.Offset + (from - mapping.Addresses.From)), length));
            }
        }
    }

    /// <summary>Handles <c>sync</c> and <c>syncfs</c>.</summary>
    internal void SyncAll()
    {
        List<byte[]> paths = [.. _paths.Values];
        var tree = new ProcessTree();
        tree.Read();
        _paths.Clear();
        foreach (SharedMapping mapping in tree.Processes.Where(tree.IsDescendant).SelectMany(SharedMapping.List))
        {
            if (mapping.IsWritable && roots.Contains(mapping.Path))
            {
                _paths[DatabasePath.Examine(mapping.Path).Identity] = mapping.Path;
            }
        }

        foreach (byte[] path in paths.Concat(_paths.Values))
        {
            Report(path, ByteRange.StartingAt(0));
        }
    }

    private void Report(ReadOnlySpan<byte> path, ByteRange range)
    {
        if (
            path.Length < CallerPath.LengthMax
            && roots.TryGetTreePath(path, _treePath, out int length)
            && DatabasePath.Examine(path) is { Kind: FileKind.Regular } status
        )
        {
            WrittenFile file = files.GetWatched(status, path);
            file.IsMapped = true;
            file.Ranges.Add(range);
            node.SendHint(HintKind.Synced, 0, _treePath.AsSpan(0, length));
        }
    }
}
