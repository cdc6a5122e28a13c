using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>Writes fields sequentially, into either a growing pooled buffer or an exactly sized array.</summary>
internal sealed class SqlByteWriter : IDisposable
{
    internal const int NumberBytesMax = 10;

    /// <summary>
    /// Larger buffers aren't pooled, because the pool would retain a large response's memory indefinitely.
    /// </summary>
    internal const int PooledBytesMax = 1 << 20;

    private readonly bool _isPooled;
    private byte[] _buffer;

    /// <summary>Creates a writer with a pooled buffer.</summary>
    internal SqlByteWriter() => (_buffer, _isPooled) = (NetworkBuffers.Pool.Rent(256), true);

    /// <summary>Creates a writer with an array that <see cref="TakeArray"/> later returns.</summary>
    /// <param name="length">The exact number of bytes that will be written.</param>
    internal SqlByteWriter(int length) => _buffer = HeapLimit.Allocate(length);

    /// <summary>The number of bytes written. Setting a lower value discards the bytes after that position.</summary>
    internal int Length { get; set; }

    /// <summary>The size of the buffer.</summary>
    internal int Capacity => _buffer.Length;

    internal ReadOnlySpan<byte> Written => _buffer.AsSpan(0, Length);

    /// <inheritdoc/>
    public void Dispose()
    {
        Return(_buffer);
        _buffer = [];
        Length = 0;
    }

    /// <summary>Fills in reserved header space with some bytes followed by two varints.</summary>
    internal void WriteHead(int at, ReadOnlySpan<byte> bytes, long first, long second)
    {
        bytes.CopyTo(_buffer.AsSpan(at));
        at += bytes.Length;
        Put(_buffer.AsSpan(at, SizeOf(first)), first);
        Put(_buffer.AsSpan(at + SizeOf(first), SizeOf(second)), second);
    }

    /// <summary>
    /// Returns the written bytes, transferring ownership of the buffer, and starts over with a new one.
    /// </summary>
    /// <param name="from">The offset of the first byte to return.</param>
    internal ReadOnlyMemory<byte> Detach(int from)
    {
        ReadOnlyMemory<byte> written = _buffer.AsMemory(from, Length - from);
        (_buffer, Length) = (NetworkBuffers.Pool.Rent(256), 0);
        return written;
    }

    /// <summary>Discards the written bytes, and starts over with a small buffer.</summary>
    internal void Reset()
    {
        Dispose();
        _buffer = NetworkBuffers.Pool.Rent(256);
    }

    /// <summary>Returns the array, which must be completely filled. The writer can't be used afterwards.</summary>
    internal byte[] TakeArray()
    {
        Consensus.Invariant.Check(Length == _buffer.Length);
        byte[] written = _buffer;
        (_buffer, Length) = ([], 0);
        return written;
    }

    /// <summary>Returns the number of bytes that <see cref="WriteBlob"/> writes for a blob of this length.</summary>
    internal static int SizeOfBlob(int length) => checked(SizeOf(length) + length);

    /// <summary>Returns the number of bytes that <see cref="WriteText"/> writes.</summary>
    internal static int SizeOfText(string text) => SizeOfBlob(Encoding.UTF8.GetByteCount(text));

    /// <summary>Returns the number of bytes that <see cref="WriteValue"/> writes.</summary>
    internal static int SizeOfValue(SqlValue value) =>
        1
        + value.Kind switch
        {
            SqlValueKind.Integer or SqlValueKind.Real => sizeof(long),
            SqlValueKind.Text or SqlValueKind.Blob => SizeOfBlob(value.Length),
            SqlValueKind.Zeros => SizeOf(value.ZeroCount),
            _ => 0,
        };

    /// <summary>Returns the number of bytes that <see cref="WriteNumber"/> writes.</summary>
    internal static int SizeOf(long number) => Varint.SizeOf((ulong)number);

    internal void Write(byte value) => Take(1)[0] = value;

    internal void WriteInt64(long value) => BinaryPrimitives.WriteInt64LittleEndian(Take(sizeof(long)), value);

    internal void WriteNumber(long number)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(number);
        Put(Take(SizeOf(number)), number);
    }

    internal void WriteBlob(ReadOnlySpan<byte> bytes)
    {
        WriteNumber(bytes.Length);
        bytes.CopyTo(Take(bytes.Length));
    }

    internal void WriteText(string text)
    {
        int length = Encoding.UTF8.GetByteCount(text);
        WriteNumber(length);
        Encoding.UTF8.GetBytes(text, Take(length));
    }

    internal void WriteValue(SqlValue value)
    {
        Write((byte)value.Kind);
        switch (value.Kind)
        {
            case SqlValueKind.Integer:
                WriteInt64(value.Integer);
                break;
            case SqlValueKind.Real:
                WriteInt64(BitConverter.DoubleToInt64Bits(value.Real));
                break;
            case SqlValueKind.Text or SqlValueKind.Blob:
                WriteBlob(value.Bytes.Span);
                break;
            case SqlValueKind.Zeros:
                WriteNumber(value.ZeroCount);
                break;
            default:
                break;
        }
    }

    /// <summary>Appends space for the caller to fill.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal Span<byte> Take(int count)
    {
        int length = checked(Length + count);
        if (length > _buffer.Length)
        {
            Grow(length, count);
        }

        Span<byte> taken = _buffer.AsSpan(Length, count);
        Length = length;
        return taken;
    }

    /// <summary>Inserts space at <paramref name="position"/>, shifting the later bytes toward the end.</summary>
    internal Span<byte> Insert(int position, int count)
    {
        int moved = Length - position;
        Take(count);
        _buffer.AsSpan(position, moved).CopyTo(_buffer.AsSpan(position + count));
        return _buffer.AsSpan(position, count);
    }

    /// <summary>Writes a varint into a span of exactly the encoded size.</summary>
    internal static void Put(Span<byte> destination, long number) => Varint.Fill(destination, (ulong)number);

    private void Grow(int length, int added)
    {
        // Leave space after a large value, or the few bytes that follow it would double the buffer.
        long wanted = Math.Max(length + (added / 64L), 2L * _buffer.Length);
        byte[] larger = Rent((int)Math.Max(length, Math.Min(Array.MaxLength, wanted)));
        _buffer.AsSpan(0, Length).CopyTo(larger);
        Return(_buffer);
        _buffer = larger;
    }

    private static byte[] Rent(int bytes) =>
        bytes > PooledBytesMax ? HeapLimit.Allocate(bytes) : NetworkBuffers.Pool.Rent(bytes);

    private void Return(byte[] buffer)
    {
        if (_isPooled && buffer.Length is > 0 and <= PooledBytesMax)
        {
            NetworkBuffers.Pool.Return(buffer);
        }
    }
}
