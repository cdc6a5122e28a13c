using System.Text;
using Graft.Network;

namespace Graft.Coordination;

/// <summary>
/// Reads fields written by <see cref="FieldWriter"/>. Each method throws <see cref="InvalidDataException"/> if the
/// input is truncated.
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes)
{
    private readonly int _length = bytes.Length;
    private ReadOnlySpan<byte> _left = bytes;

    /// <summary>The number of bytes read so far.</summary>
    internal readonly int Position => _length - _left.Length;

    /// <summary>Whether all input has been read.</summary>
    internal readonly bool IsAtEnd => _left.IsEmpty;

    internal byte Byte() => Take(1)[0];

    internal bool Flag() => Byte() != 0;

    internal long Number() =>
        Unsigned() is var number and <= long.MaxValue
            ? (long)number
            : throw new InvalidDataException("Invalid number: the value exceeds 63 bits.");

    /// <summary>Reads a <see cref="Varint"/>, which may be padded.</summary>
    internal ulong Unsigned()
    {
        VarintForm form = Varint.Read(_left, out ulong number, out int length);
        Take(length);
        if (form == VarintForm.Truncated)
        {
            // Throws, because no bytes remain.
            Take(1);
        }

        return form is VarintForm.Canonical or VarintForm.Padded
            ? number
            : throw new InvalidDataException("Invalid number: the value exceeds 64 bits.");
    }

    internal DateTimeOffset Time() =>
        Number() is var ticks && ticks <= DateTimeOffset.MaxValue.Ticks
            ? new DateTimeOffset(ticks, TimeSpan.Zero)
            : throw new InvalidDataException($"Invalid timestamp: {ticks} ticks is out of range.");

    /// <summary>Reads a number that must be between 0 and <paramref name="max"/>.</summary>
    internal int Count(int max)
    {
        long count = Number();
        return count <= max
            ? (int)count
            : throw new InvalidDataException($"The count must be at most {max}, but was {count}.");
    }

    internal ReadOnlySpan<byte> Bytes() => Take(Count(int.MaxValue));

    internal string Text() => Encoding.UTF8.GetString(Bytes());

    private ReadOnlySpan<byte> Take(int count)
    {
        if (count > _left.Length)
        {
            throw new InvalidDataException(
                $"Unexpected end of data: expected {count} bytes, but only {_left.Length} remain."
            );
        }

        ReadOnlySpan<byte> taken = _left[..count];
        _left = _left[count..];
        return taken;
    }
}
