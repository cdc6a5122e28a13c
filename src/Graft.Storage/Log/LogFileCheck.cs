using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Checks that the next start would find the log that this process is writing.</summary>
/// <remarks>
/// Each fsync is followed by one system call for the active segment, so nothing is acknowledged after that file or a
/// directory above it was deleted or replaced. <see cref="FindLoss"/> covers the other files, and a copy over the
/// active segment, which keeps the inode. Only that method is thread-safe.
/// </remarks>
internal sealed class LogFileCheck(IDisk disk)
{
    private const int SampleBytes = 64;

    private readonly Lock _gate = new();
    private TrackedFile? _active;
    private Sample _written;
    private Sample _durable;

    // An older copy of the segment lacks this batch, even if later batches have been written on top of the copy.
    private Sample _checked;

    /// <summary>Tracks a segment. The last one is the active segment.</summary>
    internal void Add(string path) => _active = disk.Tracking()?.Add(path, FileUse.Log);

    internal void OnWritten(ReadOnlySpan<byte> batch, long offset)
    {
        if (_active is not null && batch.Length >= SampleBytes)
        {
            _written = new Sample(_active, offset, Crc32C.Of(batch[..SampleBytes]));
        }
    }

    /// <summary>Returns the failure if the batch that was just flushed isn't in the data directory.</summary>
    internal StorageFailedException? OnFlushed()
    {
        if (_active is null)
        {
            return null;
        }

        lock (_gate)
        {
            (_durable, _checked) = (_written, _checked.File is null ? _written : _checked);
        }

        return _active.FindChange(mayThrow: false) is { } change ? new StorageFailedException(change) : null;
    }

    /// <summary>Returns the failure if a file that recovery needs is lost.</summary>
    /// <exception cref="DiskException">A file can't be opened for writing, or can't be read.</exception>
    internal StorageFailedException? FindLoss(DirectoryIdentity identity)
    {
        Sample previous;
        Sample latest;
        lock (_gate)
        {
            (previous, latest, _checked) = (_checked, _durable, _durable);
        }

        string? change = disk.Tracking()?.FindChange(FileUse.Log)
            ?? identity.FindChange()
            ?? FindChange(previous)
            ?? FindChange(latest);
        return change is null ? null : new StorageFailedException(change);
    }

    private string? FindChange(Sample sample)
    {
        if (sample.File is not { } segment)
        {
            return null;
        }

        try
        {
            using IDiskFile file = disk.Open(segment.Path, DiskAccess.ReadWrite);
            Span<byte> bytes = stackalloc byte[SampleBytes];
            return file.TryReadFully(bytes, sample.Offset) && Crc32C.Of(bytes) == sample.Checksum
                ? null
                : segment.Describe("overwritten");
        }
        catch (DiskException failure) when (failure.Error == DiskError.NotFound)
        {
            return segment.FindChange();
        }
    }

    private readonly record struct Sample(TrackedFile? File, long Offset, uint Checksum);
}
