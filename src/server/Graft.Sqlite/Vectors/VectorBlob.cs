using System.Buffers.Binary;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>A vector in libSQL's binary format (libsql-sqlite3/src/vector.c in tursodatabase/libsql).</summary>
/// <remarks>
/// Elements are little-endian. A blob of even length consists of 32-bit floats. Any other blob ends with its
/// <see cref="VectorType"/>:
/// <code>
/// Float32, Float64, Float16, BFloat16   elements, type
/// Bit      bits, lowest first; a zero byte if needed for an odd length; unused bits including this byte; type
/// Float8   bytes, padded to a multiple of 4; scale (float); offset (float); zero; length of the padding; type
/// </code>
/// </remarks>
internal readonly ref struct VectorBlob
{
    internal const int DimensionsMax = 65_536;

    private const int ScaleAndOffsetBytes = 2 * sizeof(float);

    private VectorBlob(ReadOnlySpan<byte> bytes, VectorType type, int dimensions)
    {
        Bytes = bytes;
        (Type, Dimensions) = (type, dimensions);
    }

    /// <summary>The whole blob.</summary>
    internal ReadOnlySpan<byte> Bytes { get; }

    internal VectorType Type { get; }

    internal int Dimensions { get; }

    /// <summary>Validates the length and the trailer of a blob, but not the elements.</summary>
    /// <exception cref="SqliteException">The blob isn't a vector.</exception>
    internal static VectorBlob Read(ReadOnlySpan<byte> blob)
    {
        int length = blob.Length & ~1;
        VectorType type = length == blob.Length ? VectorType.Float32 : (VectorType)blob[^1];
        int unused = length == 0 ? 0 : blob[length - 1];
        long dimensions = type switch
        {
            VectorType.Float32 => length % sizeof(float) == 0 ? length / sizeof(float) : -1,
            VectorType.Float64 => length % sizeof(double) == 0 ? length / sizeof(double) : -1,
            VectorType.Float16 or VectorType.BFloat16 => length / sizeof(ushort),
            VectorType.Bit => unused >= 8 ? (8L * length) - unused : -1,
            VectorType.Float8 => length % 4 == 2 && unused < 4 ? length - 2 - ScaleAndOffsetBytes - unused : -1,
            _ => throw VectorErrors.Of(
                $"vector: unexpected binary type: {(int)type}; a blob of odd length must end with a type from 1 to 6"
            ),
        };
        return dimensions switch
        {
            < 0 => throw VectorErrors.Of(
                $"vector: a blob of {blob.Length} bytes isn't a valid {VectorColumn.NameOf(type)} vector"
            ),
            > DimensionsMax => throw VectorErrors.TooManyDimensions(),
            _ => new VectorBlob(blob, type, (int)dimensions),
        };
    }

    /// <summary>Encodes elements, rounding them as libSQL does.</summary>
    /// <exception cref="SqliteException">An element isn't finite in the type.</exception>
    internal static byte[] Encode(ReadOnlySpan<double> elements, VectorType type)
    {
        int count = elements.Length;
        byte[] blob = new byte[
            type switch
            {
                VectorType.Float32 => count * sizeof(float),
                VectorType.Float64 => (count * sizeof(double)) + 1,
                VectorType.Bit => (((count + 7) / 8) | 1) + 2,
                VectorType.Float8 => Padded(count) + ScaleAndOffsetBytes + 3,
                _ => (count * sizeof(ushort)) + 1,
            }
        ];
        Span<byte> bytes = blob;
        switch (type)
        {
            case VectorType.Float32:
                TensorPrimitives.ConvertTruncating(elements, MemoryMarshal.Cast<byte, float>(bytes));
                break;
            case VectorType.Float64:
                MemoryMarshal.AsBytes(elements).CopyTo(bytes);
                break;
            case VectorType.Float8:
                Quantize(elements, bytes);
                break;
            case VectorType.Bit:
                for (int i = 0; i < count; i++)
                {
                    bytes[i / 8] |= (byte)(elements[i] > 0 ? 1 << (i % 8) : 0);
                }

                bytes[^2] = (byte)((8 * (bytes.Length - 1)) - count);
                break;
            default:
                for (int i = 0; i < count; i++)
                {
                    float element = (float)elements[i];
                    BinaryPrimitives.WriteUInt16LittleEndian(
                        bytes[(2 * i)..],
                        type == VectorType.Float16
                            ? BitConverter.HalfToUInt16Bits((Half)element)
                            : (ushort)(BitConverter.SingleToUInt32Bits(element) >> 16)
                    );
                }

                break;
        }

        if (type != VectorType.Float32)
        {
            bytes[^1] = (byte)type;
        }

        Read(blob).EnsureFinite();
        return blob;
    }

    /// <summary>Returns the elements without copying them. The type argument must match <see cref="Type"/>.</summary>
    internal ReadOnlySpan<T> As<T>()
        where T : struct => MemoryMarshal.Cast<byte, T>(Bytes)[..Dimensions];

    /// <summary>Returns a copy of the elements.</summary>
    /// <exception cref="SqliteException">An element isn't finite.</exception>
    internal double[] ToDoubles()
    {
        EnsureFinite();
        double[] elements = new double[Dimensions];
        for (int i = 0; i < elements.Length; i++)
        {
            elements[i] = ElementAt(i);
        }

        return elements;
    }

    /// <summary>Returns the elements of any type but <see cref="VectorType.Float64"/>.</summary>
    /// <param name="buffer">Space for <see cref="Dimensions"/> elements.</param>
    internal ReadOnlySpan<float> ToSingles(Span<float> buffer)
    {
        Span<float> elements = buffer[..Dimensions];
        switch (Type)
        {
            case VectorType.Float16:
                TensorPrimitives.ConvertToSingle(As<Half>(), elements);
                break;
            case VectorType.BFloat16:
                Span<uint> bits = MemoryMarshal.Cast<float, uint>(elements);
                TensorPrimitives.ConvertTruncating(As<ushort>(), bits);
                TensorPrimitives.ShiftLeft<uint>(bits, 16, bits);
                break;
            case VectorType.Float8:
                TensorPrimitives.ConvertTruncating(As<byte>(), elements);
                TensorPrimitives.Multiply(elements, Scale, elements);
                TensorPrimitives.Add(elements, Offset, elements);
                break;
            default:
                for (int i = 0; i < elements.Length; i++)
                {
                    elements[i] = (float)ElementAt(i);
                }

                break;
        }

        return elements;
    }

    /// <exception cref="SqliteException">An element is NaN or infinite.</exception>
    internal void EnsureFinite()
    {
        if (Type == VectorType.Float32 && TensorPrimitives.IsFiniteAll(As<float>()))
        {
            return;
        }

        for (int i = 0; i < Dimensions; i++)
        {
            if (!double.IsFinite(ElementAt(i)))
            {
                throw VectorErrors.NotFinite(i);
            }
        }
    }

    private float Scale => BinaryPrimitives.ReadSingleLittleEndian(Bytes[Padded(Dimensions)..]);

    private float Offset => BinaryPrimitives.ReadSingleLittleEndian(Bytes[(Padded(Dimensions) + sizeof(float))..]);

    private double ElementAt(int i) =>
        Type switch
        {
            VectorType.Float32 => As<float>()[i],
            VectorType.Float64 => As<double>()[i],
            VectorType.Bit => ((Bytes[i / 8] >> (i % 8)) & 1) == 1 ? 1 : -1,
            VectorType.Float8 => (Scale * Bytes[i]) + Offset,
            VectorType.Float16 => (float)As<Half>()[i],
            _ => BitConverter.UInt32BitsToSingle((uint)As<ushort>()[i] << 16),
        };

    private static int Padded(int count) => (count + 3) & ~3;

    // Maps the range from the smallest to the largest element linearly to 0 through 255.
    private static void Quantize(ReadOnlySpan<double> elements, Span<byte> blob)
    {
        float offset = elements.IsEmpty ? 0 : (float)TensorPrimitives.Min(elements);
        float scale = elements.IsEmpty ? 0 : ((float)TensorPrimitives.Max(elements) - offset) / byte.MaxValue;
        for (int i = 0; i < elements.Length && scale > 0 && float.IsFinite(scale); i++)
        {
            blob[i] = (byte)Math.Min((((float)elements[i] - offset) / scale) + 0.5, byte.MaxValue);
        }

        int padded = Padded(elements.Length);
        BinaryPrimitives.WriteSingleLittleEndian(blob[padded..], scale);
        BinaryPrimitives.WriteSingleLittleEndian(blob[(padded + sizeof(float))..], offset);
        blob[^2] = (byte)(padded - elements.Length);
    }
}
