using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Checks that the next start would find the log that this process is writing.</summary>
/// <remarks>
/// Each fsync is followed by one system call for the active segment, so nothing is acknowledged after that file or a
/// directory above it was deleted or replaced. <see cref="FindLoss"/> covers the other files, and a copy over a
/// segment, which keeps the inode. Only that method and <see cref="FindDamage"/> are thread-safe.
/// </remarks>
internal sealed class LogFileCheck(IDisk disk)
{
    private const int SampleBytes = 64;
    private const long ScrubBytesPerCheck = 8 << 20;

    private readonly Lock _gate = new();
    private readonly Lock _scrubbing = new();
    private readonly List<SegmentScrub> _segments = [];

    // The last batch of each segment that this process has filled.
    private readonly List<Sample> _ends = [];
    private SegmentScrub? _active;
    private SegmentScrub.Extent _extent;
    private Sample _written;
    private Sample _durable;

    // An older copy of the segment lacks this batch, even if later batches have been written on top of the copy.
    private Sample _checked;

    /// <summary>Tracks a segment. The last one is the active segment.</summary>
    internal void Add(string path, IDiskFile file, long existingBytes)
    {
        _active = disk.Tracking()?.Add(path, FileUse.Log, file) is { } tracked ? new(tracked, existingBytes) : null;
        if (_active is not null)
        {
            lock (_gate)
            {
                _segments.Add(_active);
                _segments.RemoveAll(static segment => segment.File.IsReleased);
                _ends.Add(_durable);
                _ends.RemoveAll(static end => end.File is not { IsReleased: false });
            }
        }
    }

    internal void OnWritten(ReadOnlySpan<byte> batch, long offset)
    {
        if (_active is not null && batch.Length >= SampleBytes)
        {
            _extent = _active.Measure(batch, offset);
            _written = new Sample(_active.File, offset, Crc32C.Of(batch[..SampleBytes]));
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

        _active.Append(_extent);
        string? change = _active.File.FindChange(mayThrow: false);
        try
        {
            change ??= _active.File.HasInode ? null : FindChange(_written);
        }
        catch (DiskException)
        {
            // The process may be out of descriptors, which loses no data. FindLoss reports a lasting error.
        }

        return change is null ? null : new StorageFailedException(change);
    }

    /// <summary>Returns the failure if a file that recovery needs is lost.</summary>
    /// <exception cref="DiskException">A file can't be opened for writing, or can't be read.</exception>
    internal StorageFailedException? FindLoss(DirectoryIdentity identity)
    {
        Sample[] samples;
        lock (_gate)
        {
            samples = [.. _ends, _checked, _durable];
            _checked = _durable;
        }

        string? change = disk.Tracking()?.FindChange(FileUse.Log)
            ?? identity.FindChange()
            ?? samples.Select(FindChange).FirstOrDefault(static found => found is not null);
        return change is null ? null : new StorageFailedException(change);
    }

    /// <summary>Rereads a part of the segments that have changed, and describes any corruption.</summary>
    /// <exception cref="DiskException">A segment can't be read.</exception>
    internal string? FindDamage()
    {
        SegmentScrub[] segments;
        lock (_gate)
        {
            segments = [.. _segments];
        }

        lock (_scrubbing)
        {
            long budget = ScrubBytesPerCheck;
            foreach (SegmentScrub segment in segments.OrderBy(static segment => !segment.IsDamaged))
            {
                try
                {
                    if (segment.FindDamage(disk, ref budget) is { } damage)
                    {
                        return damage;
                    }
                }
                catch (DiskException) when (segment.File.IsReleased)
                {
                    // The log has recycled the segment.
                }
            }

            return null;
        }
    }

    private string? FindChange(Sample sample)
    {
        if (sample.File is not { IsReleased: false } segment)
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
