using System.Globalization;
using System.Runtime.InteropServices;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Converts vectors to and from <c>F32_BLOB</c> values, which consist of little-endian 32-bit floats.
/// </summary>
internal static class VectorValue
{
    // libSQL's optional type byte after the elements.
    private const byte Float32 = 1;

    /// <exception cref="InvalidOperationException">An element is NaN or infinite.</exception>
    internal static SqlValue From(ReadOnlySpan<float> vector)
    {
        for (int i = 0; i < vector.Length; i++)
        {
            if (!float.IsFinite(vector[i]))
            {
                throw new InvalidOperationException(
                    $"A vector's elements must be finite, but the element at index {i} is NaN or infinite."
                );
            }
        }

        return SqlValue.FromBlob(MemoryMarshal.AsBytes(vector).ToArray());
    }

    /// <summary>Reads a blob, or text such as <c>[1, 2.5]</c>.</summary>
    /// <exception cref="InvalidCastException">The value isn't a 32-bit vector.</exception>
    internal static float[] ToArray(in SqlValue value)
    {
        if (
            value.Kind == SqlValueKind.Blob
            && value.Bytes.Span is var blob
            && blob[(blob.Length - (blob.Length % sizeof(float)))..] is [] or [Float32]
        )
        {
            return MemoryMarshal.Cast<byte, float>(blob).ToArray();
        }

        return value.Kind == SqlValueKind.Text && value.Text.Trim() is ['[', .. var list, ']']
            ? string.IsNullOrWhiteSpace(list)
                ? []
                : Array.ConvertAll(list.Split(','), Parse)
            : throw NotAVector();
    }

    private static float Parse(string element) =>
        float.TryParse(element, NumberStyles.Float, CultureInfo.InvariantCulture, out float value)
        && float.IsFinite(value)
            ? value
            : throw NotAVector();

    private static InvalidCastException NotAVector() =>
        new("The value isn't a vector of 32-bit floats. To read a vector of another type, select vector32(column).");
}
