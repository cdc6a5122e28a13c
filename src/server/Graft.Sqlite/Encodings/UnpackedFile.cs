using System.Buffers.Binary;
using System.IO.Compression;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A read-only stream that decompresses a gzip file.</summary>
/// <remarks>
/// .NET treats a truncated file as complete. So this class checks that the file ends with the uncompressed length
/// (https://www.rfc-editor.org/rfc/rfc1952#page-5). Only then has the preceding checksum been verified.
/// </remarks>
internal sealed class UnpackedFile : PlainStream
{
    private readonly long _bytesMax;
    private readonly PackedBytes _packed;
    private readonly GZipStream _content;
    private long _read;

    /// <param name="packed">The compressed file.</param>
    /// <param name="bytesMax">The decompressed size beyond which reading fails.</param>
    /// <param name="leaveOpen">Whether to leave the file open when this stream is disposed.</param>
    internal UnpackedFile(Stream packed, long bytesMax, bool leaveOpen)
    {
        _packed = new PackedBytes(packed, leaveOpen);
        _content = new GZipStream(_packed, CompressionMode.Decompress);
        _bytesMax = bytesMax;
    }

    public override bool CanRead => true;

    public override long Position
    {
        get => _read;
        set => throw new NotSupportedException();
    }

    public override int Read(Span<byte> buffer)
    {
        int count;
        try
        {
            count = _content.Read(buffer);
        }
        catch (InvalidDataException exception)
        {
            throw Corrupt(exception);
        }

        return Counted(count, buffer.Length);
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count;
        try
        {
            count = await _content.ReadAsync(buffer, cancellationToken);
        }
        catch (InvalidDataException exception)
        {
            throw Corrupt(exception);
        }

        return Counted(count, buffer.Length);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _content.Dispose();
            _packed.Dispose();
        }

        base.Dispose(disposing);
    }

    private static InvalidDataException Corrupt(InvalidDataException? inner = null) =>
        new(
            "the gzip file is truncated or corrupt, or is a concatenation of several files; "
                + "copy the file again, or decompress it with gunzip first",
            inner
        );

    private int Counted(int count, int requested)
    {
        _read += count;
        return _read > _bytesMax
                ? throw new InvalidDataException(
                    $"the gzip file decompresses to more than {_bytesMax} bytes; "
                        + "if that size is expected, decompress the file with gunzip first"
                )
            : count == 0 && requested > 0 && _packed.Last != (uint)_read ? throw Corrupt()
            : count;
    }

    /// <summary>Passes the compressed bytes through, and remembers the last four.</summary>
    private sealed class PackedBytes(Stream file, bool leaveOpen) : PlainStream
    {
        private readonly byte[] _last = new byte[sizeof(uint)];

        public override bool CanRead => true;

        internal uint Last => BinaryPrimitives.ReadUInt32LittleEndian(_last);

        public override int Read(Span<byte> buffer) => RecordTail(buffer[..file.Read(buffer)]);

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            int count = await file.ReadAsync(buffer, cancellationToken);
            return RecordTail(buffer.Span[..count]);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing && !leaveOpen)
            {
                file.Dispose();
            }

            base.Dispose(disposing);
        }

        private int RecordTail(ReadOnlySpan<byte> read)
        {
            ReadOnlySpan<byte> last = read[Math.Max(0, read.Length - _last.Length)..];
            _last.AsSpan(last.Length).CopyTo(_last);
            last.CopyTo(_last.AsSpan(_last.Length - last.Length));
            return read.Length;
        }
    }
}
