using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads a snapshot file to an archive in parts, so that the whole file is never in memory.</summary>
/// <remarks>
/// The base snapshot becomes valid only when the last part is stored, so an interrupted upload is never used. Not
/// thread-safe.
/// </remarks>
/// <param name="store">The destination.</param>
/// <param name="name">A name unique to this upload, from <see cref="BaseName.Create"/>.</param>
/// <param name="keys">The encryption keys, if any.</param>
/// <param name="length">The length of the file.</param>
/// <param name="read">Reads the file.</param>
/// <param name="partBytes">The number of file bytes in each part except the last.</param>
internal sealed class BaseUpload(
    IArchiveStore store,
    BaseName name,
    ArchiveKeys keys,
    long length,
    BaseUpload.ReadRange read,
    int partBytes
)
{
    private const int PartBytesDefault = 16 * 1024 * 1024;

    private readonly byte[] _buffer = new byte[Math.Min(partBytes, BlockHeader.ContentMax)];
    private BasePartName? _part;
    private ReadOnlyMemory<byte> _content;
    private int _number;

    /// <summary>Creates an upload that copies a snapshot file from disk byte for byte.</summary>
    internal BaseUpload(IArchiveStore store, BaseName name, ArchiveKeys keys, SnapshotReader snapshot)
        : this(store, name, keys, snapshot.FileBytes, snapshot.ReadRaw, PartBytesDefault) { }

    /// <summary>Reads from a file at an offset.</summary>
    /// <returns>The number of bytes read, which is zero only at the end of the file.</returns>
    internal delegate int ReadRange(long offset, Span<byte> into);

    /// <summary>Whether all parts have been uploaded.</summary>
    internal bool IsComplete { get; private set; }

    /// <summary>The number of file bytes uploaded so far.</summary>
    internal long Sent => Math.Min(length, (long)_number * partBytes);

    /// <summary>The size of the uploaded parts in the archive.</summary>
    internal long Stored { get; private set; }

    /// <summary>Uploads the next part. After a failure, the next call retries the same part.</summary>
    /// <exception cref="ArchiveException">The upload failed.</exception>
    /// <exception cref="SnapshotException">
    /// The snapshot is corrupt. The parts already uploaded are never used.
    /// </exception>
    internal async Task SendNextAsync(CancellationToken cancellation)
    {
        if (_part is null)
        {
            _part = new BasePartName(name, _number, Sent + partBytes >= length ? length : null);
            _content = SerializePart(_part);
        }

        if (await store.PutAsync(_part.ToString(), _content, cancellation) == PutOutcome.Other)
        {
            throw new ArchiveException(
                ArchiveError.Failed,
                $"Object {_part} already exists in {store.Location} with different content. "
                    + "The upload must be restarted."
            )
            {
                Object = _part.ToString(),
            };
        }

        IsComplete = _part.BytesOfAll is not null;
        Stored += _content.Length;
        (_part, _content) = (null, default);
        _number++;
    }

    private ReadOnlyMemory<byte> SerializePart(BasePartName part)
    {
        using var writer = new ObjectWriter(part, keys);
        long end = part.BytesOfAll ?? Sent + partBytes;
        for (long at = Sent; at < end; )
        {
            int count = read(at, _buffer.AsSpan(0, (int)Math.Min(_buffer.Length, end - at)));
            if (count == 0)
            {
                throw new EndOfStreamException($"The snapshot file is truncated: expected {length} bytes, found {at}.");
            }

            writer.Write(_buffer.AsSpan(0, count));
            at += count;
        }

        return writer.Complete();
    }
}
