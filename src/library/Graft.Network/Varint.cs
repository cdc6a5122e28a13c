using System.Numerics;
using System.Runtime.CompilerServices;

namespace Graft.Network;

/// <summary>
/// Encodes and decodes unsigned LEB128 varints: seven bits per byte, least significant first, with the high bit set on
/// all bytes but the last.
/// </summary>
internal static class Varint
{
    internal const int MaxBytes = 10;

    /// <summary>Returns the length of the shortest encoding.</summary>
    internal static int SizeOf(ulong value) => (BitOperations.Log2(value | 1) / 7) + 1;

    /// <summary>Writes the shortest encoding and returns its length.</summary>
    internal static int Write(Span<byte> destination, ulong value)
    {
        int size = SizeOf(value);
        Fill(destination[..size], value);
        return size;
    }

    /// <summary>Writes an encoding that fills the span, which must have at least <see cref="SizeOf"/> bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static void Fill(Span<byte> destination, ulong value)
    {
        int last = destination.Length - 1;
        for (int i = 0; i < last; i++)
        {
            destination[i] = (byte)((value & 0x7F) | 0x80);
            value >>= 7;
        }

        destination[last] = (byte)value;
    }

    /// <summary>Reads the varint at the start of a span.</summary>
    /// <param name="source">The input.</param>
    /// <param name="value">The decoded value, which is incomplete if the varint is truncated or too long.</param>
    /// <param name="length">The number of bytes read, even if the varint is invalid.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static VarintForm Read(ReadOnlySpan<byte> source, out ulong value, out int length)
    {
        (value, length) = (0, 0);
        while (length < Math.Min(source.Length, MaxBytes))
        {
            byte part = source[length];
            value |= (ulong)(part & 0x7F) << (7 * length++);
            if (part < 0x80)
            {
                return part == 0 && length > 1 ? VarintForm.Padded
                    : part > 1 && length == MaxBytes ? VarintForm.Overflowing
                    : VarintForm.Canonical;
            }
        }

        return length == MaxBytes ? VarintForm.TooLong : VarintForm.Truncated;
    }
}
