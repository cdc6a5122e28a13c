using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Reads fields sequentially, returning slices of the input. Invalid input always throws
/// <see cref="SqlFormatException"/>, never another exception.
/// </summary>
/// <remarks>
/// Lengths and counts are checked against the remaining bytes before any allocation, so crafted input can't cause
/// allocations out of proportion to its size. The <c>description</c> parameters name the field in error messages. For
/// commands, those messages become replicated results and must not change.
/// </remarks>
internal ref struct SqlByteReader
{
    private const string TextLength = "the length of a text";

    private readonly ReadOnlyMemory<byte> _memory;
    private readonly ReadOnlySpan<byte> _bytes;
    private int _position;

    internal SqlByteReader(ReadOnlyMemory<byte> bytes)
    {
        _memory = bytes;
        _bytes = bytes.Span;
    }

    internal readonly int Remaining => _bytes.Length - _position;

    /// <summary>The unread bytes.</summary>
    internal readonly ReadOnlyMemory<byte> Rest => _memory[_position..];

    internal byte ReadByte(string description)
    {
        Need(1, description);
        return _bytes[_position++];
    }

    /// <summary>Reads a fixed eight-byte little-endian integer.</summary>
    internal long ReadInt64(string description)
    {
        Need(sizeof(long), description);
        long value = BinaryPrimitives.ReadInt64LittleEndian(_bytes[_position..]);
        _position += sizeof(long);
        return value;
    }

    /// <summary>Reads a fixed sixteen-byte digest.</summary>
    internal UInt128 ReadDigest(string description)
    {
        const int Bytes = 16;
        Need(Bytes, description);
        UInt128 value = BinaryPrimitives.ReadUInt128LittleEndian(_bytes[_position..]);
        _position += Bytes;
        return value;
    }

    /// <summary>Reads a <see cref="Varint"/>. Only the shortest encoding is accepted.</summary>
    internal long ReadNumber(string description, long min, long max)
    {
        int start = _position;
        VarintForm form = Varint.Read(_bytes[start..], out ulong value, out int length);
        _position += length;
        if (form == VarintForm.Canonical)
        {
            return value >= (ulong)min && value <= (ulong)max
                ? (long)value
                : throw OutOfRange(description, min, max, start, value);
        }

        if (form == VarintForm.Truncated)
        {
            // Throws, because no bytes remain.
            Need(1, description);
        }

        throw Unexpected(description, start, "a number that no encoder writes");
    }

    /// <summary>
    /// Reads a count of elements and checks that the remaining bytes can hold them at the given minimum size.
    /// </summary>
    internal int ReadCount(string description, int bytesEach)
    {
        int start = _position;
        long count = ReadNumber(description, 0, int.MaxValue);
        return count * bytesEach <= Remaining ? (int)count : throw TooMany(description, start, count, Remaining);
    }

    /// <summary>Reads a length-prefixed byte sequence.</summary>
    internal ReadOnlyMemory<byte> ReadBlob(string description)
    {
        int length = SkipBlob(description);
        return _memory.Slice(_position - length, length);
    }

    /// <summary>Like <see cref="ReadBlob"/>, but returns only the length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal int SkipBlob(string description)
    {
        // Most lengths are a single byte.
        bool isShort = Remaining > 0 && _bytes[_position] < Math.Min(Remaining, 0x80);
        int length = isShort ? _bytes[_position++] : ReadCount(description, 1);
        _position += length;
        return length;
    }

    internal string ReadText(string description) => Encoding.UTF8.GetString(ReadBlob(description).Span);

    /// <summary>
    /// Reads a value (docs/internals/sql-format.md, <i>Commands</i>). A zero blob is allowed only in a parameter.
    /// </summary>
    internal SqlValue ReadValue(bool isParameter)
    {
        switch ((SqlValueKind)ReadByte("the tag of a value"))
        {
            case SqlValueKind.Null:
                return SqlValue.Null;
            case SqlValueKind.Integer:
                return SqlValue.FromInteger(ReadInt64("an integer"));
            case SqlValueKind.Real:
                return SqlValue.FromReal(BitConverter.Int64BitsToDouble(ReadInt64("a real")));
            case SqlValueKind.Text:
                return SqlValue.FromText(ReadBlob(TextLength));
            case SqlValueKind.Blob:
                return SqlValue.FromBlob(ReadBlob("the length of a blob"));
            case SqlValueKind.Zeros when isParameter:
                return SqlValue.Zeros((int)ReadNumber("a count of zeros", 0, SqlValue.ZerosMax));
            default:
                throw Unexpected("the tag of a value", _position - 1, _bytes[_position - 1]);
        }
    }

    /// <summary>Like <see cref="ReadValue"/> for a parameter, but usually doesn't construct the value.</summary>
    internal void SkipParameterValue()
    {
        switch (Remaining > sizeof(long) ? (SqlValueKind)_bytes[_position] : SqlValueKind.Null)
        {
            case SqlValueKind.Integer or SqlValueKind.Real:
                _position += 1 + sizeof(long);
                break;
            case SqlValueKind.Text:
                _position++;
                SkipBlob(TextLength);
                break;
            default:
                ReadValue(isParameter: true);
                break;
        }
    }

    /// <summary>Checks the format version and returns the kind that follows it.</summary>
    internal byte ReadVersionAndKind(string description)
    {
        byte version = ReadByte(description);
        return version == SqlFormat.Version
            ? ReadByte(description)
            : throw new SqlFormatException(
                $"Expected {description} of version {SqlFormat.Version}, found version {version}.",
                isUnknown: true
            );
    }

    internal readonly void ExpectEnd()
    {
        if (Remaining != 0)
        {
            throw new SqlFormatException($"Expected the end at byte {_position}, found {Remaining} more bytes.");
        }
    }

    private readonly void Need(int count, string description)
    {
        if (Remaining < count)
        {
            throw Unexpected(description, _position, "the end");
        }
    }

    // A method that formats a message initializes the formatter's state on every call, and isn't inlined.
    private static SqlFormatException Unexpected(string description, int start, object found) =>
        new($"Expected {description} at byte {start}, found {found}.");

    private static SqlFormatException OutOfRange(string description, long min, long max, int start, ulong value) =>
        Unexpected($"{description} from {min} to {max}", start, value);

    private static SqlFormatException TooMany(string description, int start, long count, int remaining) =>
        Unexpected(description, start, $"{count}, for which {remaining} bytes are too few");
}
