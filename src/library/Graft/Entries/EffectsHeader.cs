using System.Buffers.Binary;

namespace Graft;

/// <summary>The header that follows the envelope in the final entry of an execution.</summary>
/// <remarks>
/// <code>
/// offset  size  field                                   (integers are little-endian)
///      0    16  id: term u64, number u64
///     16    16  base
///     32    16  confirmed
///     48     4  number of parts, including overflow parts
///     52     4  length of the effects, e
///     56     4  length of the result, r
///     60     1  flags: bit 0, the result is whole; bit 1, effects and result are in overflow parts;
///               bit 2, a request digest precedes the command
///     61   e+r  the effects, then the result; absent with flag bit 1
///      …     8  the request digest; only with flag bit 2
///      …     n  the command
/// </code>
/// </remarks>
/// <param name="Id">The execution.</param>
/// <param name="Base">The execution on whose effects this execution builds.</param>
/// <param name="Confirmed">The last execution that the leader had applied before this execution.</param>
/// <param name="Parts">The number of parts that precede the entry.</param>
/// <param name="EffectsLength">The length of <see cref="Execution.Effects"/>.</param>
/// <param name="ResultLength">The length of the result.</param>
/// <param name="IsResultWhole">Whether the result is the whole result, rather than the brief result.</param>
/// <param name="Overflows">Whether the effects and the result are in overflow parts instead of this entry.</param>
internal readonly record struct EffectsHeader(
    ExecutionId Id,
    ExecutionId Base,
    ExecutionId Confirmed,
    int Parts,
    int EffectsLength,
    int ResultLength,
    bool IsResultWhole,
    bool Overflows
)
{
    internal const int Size = 61;

    /// <summary>The maximum size of an execution's overflow parts, which every node joins in memory.</summary>
    internal const int OverflowBytesMax = 4 << 20;

    private const byte WholeFlag = 1;
    private const byte OverflowFlag = 2;
    private const byte DigestFlag = 4;

    /// <summary>The digest that the session stores with the result, or zero.</summary>
    internal ulong RequestDigest { get; init; }

    /// <summary>The total length of the effects and the result.</summary>
    internal int OutputLength => EffectsLength + ResultLength;

    /// <summary>The offset of the end of the effects and the result from the start of the header.</summary>
    internal int OutputEnd => Size + (Overflows ? 0 : OutputLength);

    /// <summary>The offset of the command from the start of the header.</summary>
    internal int CommandOffset => OutputEnd + (RequestDigest != 0 ? sizeof(ulong) : 0);

    internal void Write(Span<byte> into)
    {
        ExecutionIdCodec.Write(Id, into);
        ExecutionIdCodec.Write(Base, into[16..]);
        ExecutionIdCodec.Write(Confirmed, into[32..]);
        BinaryPrimitives.WriteInt32LittleEndian(into[48..], Parts);
        BinaryPrimitives.WriteInt32LittleEndian(into[52..], EffectsLength);
        BinaryPrimitives.WriteInt32LittleEndian(into[56..], ResultLength);
        into[60] = (byte)((IsResultWhole ? WholeFlag : 0) | (Overflows ? OverflowFlag : 0));
        if (RequestDigest != 0)
        {
            into[60] |= DigestFlag;
            BinaryPrimitives.WriteUInt64LittleEndian(into[OutputEnd..], RequestDigest);
        }
    }

    /// <summary>Parses the header, and checks its lengths against the entry. Never throws.</summary>
    /// <param name="body">All bytes after the envelope.</param>
    /// <param name="header">The header.</param>
    internal static bool TryRead(ReadOnlySpan<byte> body, out EffectsHeader header)
    {
        header = default;
        if (body.Length < Size || body[60] > (WholeFlag | OverflowFlag | DigestFlag))
        {
            return false;
        }

        header = new EffectsHeader(
            ExecutionIdCodec.Read(body),
            ExecutionIdCodec.Read(body[16..]),
            ExecutionIdCodec.Read(body[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(body[48..]),
            BinaryPrimitives.ReadInt32LittleEndian(body[52..]),
            BinaryPrimitives.ReadInt32LittleEndian(body[56..]),
            (body[60] & WholeFlag) != 0,
            (body[60] & OverflowFlag) != 0
        );
        bool isValid =
            header.Id != default
            && header is { Parts: >= 0, EffectsLength: >= 0, ResultLength: >= 0 }
            && (long)header.EffectsLength + header.ResultLength
                <= (header.Overflows ? OverflowBytesMax : body.Length - Size);
        if (!isValid || (body[60] & DigestFlag) == 0)
        {
            return isValid;
        }

        _ = BinaryPrimitives.TryReadUInt64LittleEndian(body[header.OutputEnd..], out ulong digest);
        header = header with { RequestDigest = digest };
        return digest != 0;
    }
}
