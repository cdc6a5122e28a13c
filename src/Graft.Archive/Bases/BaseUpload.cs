using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads a snapshot file to an archive in parts, so that the whole file is never in memory.</summary>
/// <remarks>
/// The base snapshot becomes valid only with its last part, so an interrupted upload is never used. Not thread-safe.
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

    private readonly byte[] _piece = new byte[Math.Min(partBytes, BlockHead.ContentMax)];
    private BasePartName? _part;
    private ReadOnlyMemory<byte> _content;
    private int _number;

    /// <summary>Uploads a snapshot file exactly as it is stored on disk.</summary>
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

    /// <summary>Uploads the next part. After a failure, calling it again retries the same part.</summary>
    /// <exception cref="ArchiveException">The upload failed.</exception>
    /// <exception cref="SnapshotException">
    /// The snapshot is corrupt. The parts already uploaded are never used.
    /// </exception>
    internal async Task SendNextAsync(CancellationToken cancellation)
    {
        if (_part is null)
        {
            _part = new BasePartName(name, _number, Sent + partBytes >= length ? length : null);
            _content = Make(_part);
        }

        if (await store.PutAsync(_part.ToString(), _content, cancellation) == PutOutcome.Other)
        {
            throw new ArchiveException(
                ArchiveError.Failed,
                $"{store.Location} has another object {_part} already. Begin a new upload."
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

    private ReadOnlyMemory<byte> Make(BasePartName part)
    {
        using var writer = new ObjectWriter(part, keys);
        long end = part.BytesOfAll ?? Sent + partBytes;
        for (long at = Sent; at < end; )
        {
            int count = read(at, _piece.AsSpan(0, (int)Math.Min(_piece.Length, end - at)));
            if (count == 0)
            {
                throw new EndOfStreamException($"The snapshot ends after {at} bytes and not after {length}.");
            }

            writer.Write(_piece.AsSpan(0, count));
            at += count;
        }

        return writer.Complete();
    }
}
