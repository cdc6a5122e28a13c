using Graft.Storage;

namespace Graft.Pages;

/// <summary>One file of the journal. A transaction never spans segments.</summary>
internal sealed class Segment(uint number, IDiskFile file) : IDisposable
{
    private volatile bool _isClosed;
    private long _length;

    internal uint Number { get; } = number;

    /// <summary>The handle for reads, and for the writer's appends.</summary>
    internal IDiskFile File { get; } = file;

    /// <summary>
    /// The handle for fsyncs, which overlap the writer's appends: a handle serves one writing thread at a time. It
    /// is opened before the first write, because Linux reports a writeback error to the descriptors that were open when
    /// the error occurred (Documentation/filesystems/vfs.rst, "Handling errors during writeback").
    /// </summary>
    internal IDiskFile? FlushHandle { get; set; }

    internal FrameList Frames { get; } = new();

    /// <summary>The length of all records, including uncommitted ones.</summary>
    internal long Length
    {
        get => Volatile.Read(ref _length);
        set => Volatile.Write(ref _length, value);
    }

    /// <summary>The state after the last commit. Other threads may read this once a later segment exists.</summary>
    internal StoreState LastState { get; set; }

    /// <summary>The full size of the pages that are stored as patches.</summary>
    internal long PatchedBytes { get; set; }

    /// <summary>
    /// The bytes of disk and memory that folding the segment frees. A patch counts as a whole page, so that limits on
    /// this figure also bound the number of records that recovery reads.
    /// </summary>
    internal long Footprint => Length + PatchedBytes + ((long)Frames.Count * Frame.Bytes);

    /// <summary>The file's status at the last check for changes by other processes.</summary>
    internal InodeStatus? LastSeen { get; set; }

    /// <summary>A committed record that the next such check expects to find.</summary>
    internal RecordMark Expected { get; set; }

    internal bool IsClosed => _isClosed;

    public void Dispose()
    {
        _isClosed = true;
        File.Dispose();
        FlushHandle?.Dispose();
    }
}
