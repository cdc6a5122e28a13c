using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Graft.Network;

namespace Graft.Server;

/// <summary>Reads the fields of one protobuf message (https://protobuf.dev/programming-guides/encoding/).</summary>
/// <param name="message">The message, without its length prefix.</param>
internal struct ProtobufFields(ReadOnlyMemory<byte> message)
{
    private const int VarintType = 0;
    private const int Fixed64 = 1;
    private const int Delimited = 2;
    private const int Fixed32 = 5;

    private int _at;
    private int _type;
    private ulong _number;
    private ReadOnlyMemory<byte> _bytes;

    /// <summary>The number of the current field.</summary>
    internal int Field { get; private set; }

    /// <summary>Advances to the next field.</summary>
    /// <returns>False after the last field.</returns>
    /// <exception cref="HranaException">The message is malformed.</exception>
    internal bool Read()
    {
        if (_at == message.Length)
        {
            return false;
        }

        ulong key = ReadVarint();
        (Field, _type) = ((int)Math.Min(key >> 3, int.MaxValue), (int)(key & 7));
        switch (_type)
        {
            case VarintType:
                _number = ReadVarint();
                break;
            case Fixed64:
                _number = BinaryPrimitives.ReadUInt64LittleEndian(Take(sizeof(ulong)).Span);
                break;
            case Delimited:
                _bytes = Take(ReadVarint());
                break;
            case Fixed32:
                Take(sizeof(uint));
                break;
            default:
                throw Malformed($"unsupported wire type {_type}");
        }

        return true;
    }

    internal readonly ulong UInt64() => _type == VarintType ? _number : throw Malformed("expected a varint field");

    // A negative int32 is sign-extended to 64 bits on the wire.
    internal readonly int Int32() => unchecked((int)UInt64());

    internal readonly long SInt64() => unchecked((long)(UInt64() >> 1) ^ -(long)(UInt64() & 1));

    internal readonly bool Bool() => UInt64() != 0;

    internal readonly double Double() =>
        _type == Fixed64 ? BitConverter.UInt64BitsToDouble(_number) : throw Malformed("expected a double field");

    internal readonly ReadOnlyMemory<byte> Bytes() =>
        _type == Delimited ? _bytes : throw Malformed("expected a length-delimited field");

    internal readonly ReadOnlyMemory<byte> Text() =>
        Utf8.IsValid(Bytes().Span) ? _bytes : throw Malformed("a string field is not valid UTF-8");

    internal readonly string String() => Encoding.UTF8.GetString(Text().Span);

    internal readonly ProtobufFields Message() => new(Bytes());

    internal static HranaException Malformed(string reason) =>
        new(HranaException.Malformed, $"invalid protobuf: {reason}");

    private ulong ReadVarint()
    {
        VarintForm form = Varint.Read(message.Span[_at..], out ulong value, out int length);
        _at += length;
        return form is VarintForm.Truncated or VarintForm.TooLong
            ? throw Malformed("a varint is truncated or too long")
            : value;
    }

    private ReadOnlyMemory<byte> Take(ulong count)
    {
        if (count > (ulong)(message.Length - _at))
        {
            throw Malformed("the message ends in the middle of a field");
        }

        ReadOnlyMemory<byte> bytes = message.Slice(_at, (int)count);
        _at += (int)count;
        return bytes;
    }
}
