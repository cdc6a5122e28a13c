namespace Graft.Storage;

/// <summary>The segment files of a log during recovery. Only one is in memory at a time.</summary>
internal sealed class SegmentFiles(IDisk disk, string directory, LogOptions options, ulong salt, DiskAccess access)
{
    private readonly SortedSet<ulong> _damagedHeaders = [];
    private readonly SortedSet<ulong> _isLoaded = [];
    private readonly SortedSet<ulong> _hasBadSectors = [];

    /// <summary>The segment that was loaded last.</summary>
    internal SegmentImage Image { get; } = new(salt);

    internal string PathOf(ulong number) => $"{directory}/{Segment.NameOf(number)}";

    /// <summary>Whether a segment's header is unreadable or doesn't match the number in its file name.</summary>
    internal bool IsHeaderDamaged(ulong number) => _damagedHeaders.Contains(number);

    internal bool IsLoaded(ulong number) => _isLoaded.Contains(number);

    /// <summary>Whether part of a segment was unreadable.</summary>
    internal bool HasBadSectors(ulong number) => _hasBadSectors.Contains(number);

    /// <summary>Opens all segments, sorted by number.</summary>
    /// <exception cref="StorageRefusedException">A segment belongs to another node, or has a newer format.</exception>
    internal SortedDictionary<ulong, IDiskFile> OpenAll()
    {
        var files = new SortedDictionary<ulong, IDiskFile>();
        try
        {
            Span<byte> block = stackalloc byte[64];
            foreach (string name in disk.ListFiles(directory))
            {
                if (!Segment.TryParse(name, out ulong number))
                {
                    continue;
                }

                IDiskFile file = disk.Open($"{directory}/{name}", access);
                files.Add(number, file);
                CheckHeader(name, number, file, block);
            }

            return files;
        }
        catch
        {
            foreach (IDiskFile file in files.Values)
            {
                file.Dispose();
            }

            throw;
        }
    }

    /// <summary>Reads a segment into <see cref="Image"/>.</summary>
    internal void Load(ulong number, IDiskFile file)
    {
        Image.Load(number, PathOf(number), file);
        _isLoaded.Add(number);
        if (Image.Unreadable > 0)
        {
            _hasBadSectors.Add(number);
        }
    }

    // All headers are checked before any segment is modified, so another node's segments are rejected untouched.
    private void CheckHeader(string name, ulong number, IDiskFile file, Span<byte> block)
    {
        bool isRead;
        try
        {
            isRead = file.TryReadFully(block, 0);
        }
        catch (DiskException exception) when (exception.Error == DiskError.Failed)
        {
            isRead = false;
        }

        if (!isRead || !SegmentHeader.TryRead(block, out SegmentHeader header) || header.Number != number)
        {
            _damagedHeaders.Add(number);
            return;
        }

        if (header.Version > SegmentHeader.CurrentVersion)
        {
            throw new StorageRefusedException(
                $"Segment {name} uses format version {header.Version}, but this version of Graft supports only "
                    + "versions up to "
                    + $"{SegmentHeader.CurrentVersion}. Upgrade Graft on this node."
            );
        }

        if (header.Cluster != options.Cluster || header.Node != options.Node)
        {
            throw new StorageRefusedException(
                $"Segment {name} belongs to node {header.Node} of cluster {header.Cluster}, but this is node "
                    + $"{options.Node} of cluster {options.Cluster}. Check the data directory path."
            );
        }
    }
}
