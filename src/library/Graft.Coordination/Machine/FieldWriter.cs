using System.Text;
using Graft.Network;

namespace Graft.Coordination;

/// <summary>
/// Writes the fields of coordination commands, queries and responses. <see cref="FieldReader"/> reads them.
/// </summary>
internal sealed class FieldWriter(int capacity = 64)
{
    private byte[] _bytes = new byte[capacity];

    internal int Length { get; private set; }

    /// <summary>The bytes written. Don't write more fields after reading this property.</summary>
    internal ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    internal FieldWriter Byte(byte value)
    {
        Reserve(1)[0] = value;
        Length++;
        return this;
    }

    internal FieldWriter Flag(bool isSet) => Byte(isSet ? (byte)1 : (byte)0);

    /// <param name="value">
    /// Must not be negative, because <see cref="FieldReader.Number"/> rejects negative values.
    /// </param>
    internal FieldWriter Number(long value) => Number(unchecked((ulong)value));

    internal FieldWriter Number(ulong value)
    {
        Span<byte> buffer = Reserve(Varint.MaxBytes);
        Length += Varint.Write(buffer, value);
        return this;
    }

    internal FieldWriter Time(DateTimeOffset value) => Number(value.UtcTicks);

    internal FieldWriter Bytes(ReadOnlySpan<byte> value)
    {
        Number((long)value.Length);
        value.CopyTo(Reserve(value.Length));
        Length += value.Length;
        return this;
    }

    internal FieldWriter Text(string value)
    {
        int count = Encoding.UTF8.GetByteCount(value);
        Number((long)count);
        Encoding.UTF8.GetBytes(value, Reserve(count));
        Length += count;
        return this;
    }

    private Span<byte> Reserve(int count)
    {
        if (count > _bytes.Length - Length)
        {
            Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, Length + count));
        }

        return _bytes.AsSpan(Length);
    }
}
