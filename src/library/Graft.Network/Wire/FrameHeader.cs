using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The 24-byte header of every frame (docs/internals/wire-format.md, section 2).</summary>
/// <remarks>
/// <code>
/// offset  size  field                                   (integers are little-endian)
///      0     4  CRC-32C of bytes 4 to 23
///      4     4  length of the body
///      8     1  type
///      9     1  flags, zero
///     10     2  zero
///     12     8  id
///     20     4  CRC-32C of the body
/// </code>
/// The header has a separate checksum so that the length is verified before use. Otherwise a flipped bit could make the
/// reader wait for bytes that never arrive. The header's checksum also covers the body's checksum, which binds the body
/// to the header.
/// </remarks>
internal readonly record struct FrameHeader(FrameType Type, int Length, ulong Id, uint BodyChecksum)
{
    internal const int Size = 24;

    /// <summary>
    /// Encodes the header except for the two checksums, which <see cref="Seal"/> adds after the body is written.
    /// </summary>
    internal static void Write(Span<byte> destination, FrameType type, int length, ulong id)
    {
        destination[..Size].Clear();
        BinaryPrimitives.WriteInt32LittleEndian(destination[4..], length);
        destination[8] = (byte)type;
        BinaryPrimitives.WriteUInt64LittleEndian(destination[12..], id);
    }

    internal static void WriteLength(Span<byte> header, int length) =>
        BinaryPrimitives.WriteInt32LittleEndian(header[4..], length);

    /// <summary>Writes the checksums of every frame in a buffer of consecutive frames.</summary>
    internal static void SealAll(Span<byte> frames)
    {
        while (!frames.IsEmpty)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(frames[4..]);
            Seal(frames[..(Size + length)]);
            frames = frames[(Size + length)..];
        }
    }

    internal static void Seal(Span<byte> frame)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(frame[20..], Crc32C.Of(frame[Size..]));
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Of(frame[4..Size]));
    }

    /// <summary>Parses and validates a header. Never throws, even on malformed input.</summary>
    /// <param name="source">The header's 24 bytes.</param>
    /// <param name="header">The parsed header, if valid.</param>
    /// <param name="error">A sentence that explains the failure, or empty on success.</param>
    internal static bool TryRead(ReadOnlySpan<byte> source, out FrameHeader header, out string error)
    {
        header = default;
        error = "";
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(source);
        if (checksum != Crc32C.Of(source[4..Size]))
        {
            error = "A frame header is corrupt: checksum mismatch.";
            return false;
        }

        var type = (FrameType)source[8];
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(source[4..]);
        int limit = WireLimits.BodyBytesMax(type);
        if (limit < 0 || source[9] != 0 || source[10] != 0 || source[11] != 0)
        {
            error = $"A frame of type {source[8]} has a type or flags that this version does not support.";
        }
        else if (length > limit)
        {
            error =
                $"A frame of type {type} declares a length of {length} bytes, which exceeds the limit of "
                + $"{limit} bytes.";
        }
        else
        {
            header = new FrameHeader(
                type,
                (int)length,
                BinaryPrimitives.ReadUInt64LittleEndian(source[12..]),
                BinaryPrimitives.ReadUInt32LittleEndian(source[20..])
            );
        }

        return error.Length == 0;
    }
}
