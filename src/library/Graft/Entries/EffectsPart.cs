using System.Buffers.Binary;

namespace Graft;

/// <summary>An entry with a part of an execution that is too large for one entry.</summary>
/// <remarks>
/// The envelope has no session block, and its seed is zero.
/// <code>
/// offset  size  field                                   (integers are little-endian)
///      0    16  id: term u64, number u64
///     16    16  base
///     32     4  number
///     36     1  1 for an overflow part, else 0
///     37     n  the bytes
/// </code>
/// </remarks>
/// <param name="Id">The execution.</param>
/// <param name="Base">The execution on whose effects this execution builds.</param>
/// <param name="Number">The position among the execution's parts, counted from zero.</param>
/// <param name="Bytes">The content.</param>
internal readonly record struct EffectsPart(ExecutionId Id, ExecutionId Base, int Number, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The size of a part's entry without the content.</summary>
    internal const int Overhead = EntryEnvelope.HeaderSize + HeaderSize;

    private const int HeaderSize = 37;

    /// <summary>
    /// Whether the content belongs to the final entry, which had no room for its effects and result. The state machine
    /// never sees such a part. Overflow parts follow all other parts.
    /// </summary>
    internal bool IsOverflow { get; init; }

    /// <summary>The size of the entry's payload.</summary>
    internal int Size => Overhead + Bytes.Length;

    /// <summary>Writes the entry's payload, which has <see cref="Size"/> bytes.</summary>
    internal void Write(long wallTicks, Span<byte> into)
    {
        var envelope = new EntryEnvelope(WriteForm.Command, wallTicks, 0, 0, 0, 0, 0) { Body = EntryBody.Part };
        Span<byte> body = envelope.WriteHeader(hasSession: false, into);
        ExecutionIdCodec.Write(Id, body);
        ExecutionIdCodec.Write(Base, body[16..]);
        BinaryPrimitives.WriteInt32LittleEndian(body[32..], Number);
        body[36] = IsOverflow ? (byte)1 : (byte)0;
        Bytes.Span.CopyTo(body[HeaderSize..]);
    }

    /// <summary>Parses the bytes after the envelope. Never throws.</summary>
    internal static bool TryRead(ReadOnlyMemory<byte> body, out EffectsPart part)
    {
        part = default;
        ReadOnlySpan<byte> bytes = body.Span;
        if (bytes.Length < HeaderSize || bytes[36] > 1)
        {
            return false;
        }

        part = new EffectsPart(
            ExecutionIdCodec.Read(bytes),
            ExecutionIdCodec.Read(bytes[16..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[32..]),
            body[HeaderSize..]
        )
        {
            IsOverflow = bytes[36] == 1,
        };
        return part.Id != default && part.Number >= 0;
    }
}
