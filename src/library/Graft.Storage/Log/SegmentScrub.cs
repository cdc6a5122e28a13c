using System.Buffers;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Compares a segment's file with checksums of the bytes that the log has made durable.</summary>
/// <remarks>
/// A pass starts only if the file's metadata has changed since the previous one began, so an idle node reads nothing.
/// One thread may call <see cref="Append"/> while another one calls <see cref="FindDamage"/>.
/// </remarks>
internal sealed class SegmentScrub
{
    private const int ExtentBytes = 256 << 10;

    private readonly Lock _gate = new();
    private readonly List<Extent> _extents = [];
    private readonly int _inherited;
    private InodeStatus? _status;
    private int? _next;

    /// <param name="file">The segment.</param>
    /// <param name="existingBytes">The length of the present content, whose checksums the first pass records.</param>
    internal SegmentScrub(TrackedFile file, long existingBytes)
    {
        File = file;
        for (long at = 0; at < existingBytes; at += ExtentBytes)
        {
            _extents.Add(new Extent(at, (int)Math.Min(ExtentBytes, existingBytes - at), null));
        }

        _inherited = _extents.Count;
    }

    internal TrackedFile File { get; }

    /// <summary>Whether the last comparison failed.</summary>
    internal bool IsDamaged { get; private set; }

    /// <summary>Returns the extent to <see cref="Append"/> once a batch is durable.</summary>
    internal Extent Measure(ReadOnlySpan<byte> batch, long offset)
    {
        lock (_gate)
        {
            return
                _extents.Count > _inherited
                && _extents[^1] is { Bytes: < ExtentBytes, Checksum: { } checksum } last
                && last.Offset + last.Bytes == offset
                ? new Extent(last.Offset, last.Bytes + batch.Length, Crc32C.Continue(checksum, batch))
                : new Extent(offset, batch.Length, Crc32C.Of(batch));
        }
    }

    internal void Append(Extent extent)
    {
        lock (_gate)
        {
            if (_extents is [.., var last] && last.Offset == extent.Offset)
            {
                _extents[^1] = extent;
            }
            else
            {
                _extents.Add(extent);
            }
        }
    }

    /// <summary>Continues the pass, which stays at a damaged extent, and describes that extent.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="budget">The number of bytes that may still be read.</param>
    /// <exception cref="DiskException">The file can't be read.</exception>
    internal string? FindDamage(IDisk disk, ref long budget)
    {
        if (_next is null && File.ReadStatus() is { } status && status != _status)
        {
            (_status, _next) = (status, 0);
        }

        if (_next is null || budget <= 0)
        {
            return null;
        }

        using IDiskFile file = disk.Open(File.Path, DiskAccess.Read);
        while (budget > 0 && _next is int index)
        {
            Extent extent;
            lock (_gate)
            {
                extent = _extents.ElementAtOrDefault(index);
            }

            budget -= Math.Max(extent.Bytes, SegmentHeader.Size);
            uint found = ReadChecksum(file, extent);
            IsDamaged = found != (extent.Checksum ?? found);
            if (IsDamaged)
            {
                return File.Describe($"modified within {extent.Bytes} bytes of offset {extent.Offset}");
            }

            lock (_gate)
            {
                if (index < _inherited)
                {
                    _extents[index] = extent with { Checksum = found };
                }

                _next = index + 1 < _extents.Count ? index + 1 : null;
            }
        }

        return null;
    }

    private static uint ReadChecksum(IDiskFile file, Extent extent)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(64 << 10);
        uint checksum = 0;
        for (int done = 0; done < extent.Bytes; done += buffer.Length)
        {
            Span<byte> part = buffer.AsSpan(0, Math.Min(buffer.Length, extent.Bytes - done));
            checksum = Crc32C.Continue(checksum, part[..file.ReadAll(part, extent.Offset + done)]);
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return checksum;
    }

    internal readonly record struct Extent(long Offset, int Bytes, uint? Checksum);
}
