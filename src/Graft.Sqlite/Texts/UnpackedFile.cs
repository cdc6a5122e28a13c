using System.Buffers.Binary;
using System.IO.Compression;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A stream that decompresses a gzip file as it is read.</summary>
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
        catch (InvalidDataException damaged)
        {
            throw Corrupt(damaged);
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
        catch (InvalidDataException damaged)
        {
            throw Corrupt(damaged);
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

    private static InvalidDataException Corrupt(InvalidDataException? why = null) =>
        new(
            "the file is compressed with gzip, and is cut off or damaged, or was put together from several files; copy it "
                + "again, or unpack it with gunzip first",
            why
        );

    private int Counted(int count, int wanted)
    {
        _read += count;
        return _read > _bytesMax
                ? throw new InvalidDataException(
                    $"the file is compressed with gzip, and comes to more than {_bytesMax} bytes; if that is right, unpack "
                        + "it with gunzip first"
                )
            : count == 0 && wanted > 0 && _packed.Last != (uint)_read ? throw Corrupt()
            : count;
    }

    /// <summary>Passes the compressed bytes through, and remembers the last four.</summary>
    private sealed class PackedBytes(Stream file, bool leaveOpen) : PlainStream
    {
        private readonly byte[] _last = new byte[sizeof(uint)];

        public override bool CanRead => true;

        internal uint Last => BinaryPrimitives.ReadUInt32LittleEndian(_last);

        public override int Read(Span<byte> buffer) => Note(buffer[..file.Read(buffer)]);

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            int count = await file.ReadAsync(buffer, cancellationToken);
            return Note(buffer.Span[..count]);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing && !leaveOpen)
            {
                file.Dispose();
            }

            base.Dispose(disposing);
        }

        private int Note(ReadOnlySpan<byte> read)
        {
            ReadOnlySpan<byte> last = read[Math.Max(0, read.Length - _last.Length)..];
            _last.AsSpan(last.Length).CopyTo(_last);
            last.CopyTo(_last.AsSpan(_last.Length - last.Length));
            return read.Length;
        }
    }
}
