using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>The text format of a vector: decimal numbers in brackets, such as <c>[1, -2.5, 3e-4]</c>.</summary>
internal static class VectorText
{
    private const int ShownBytesMax = 40;

    // The longest element has 13 characters, as in -1.23457e-308.
    private const int ElementBytesMax = 16;

    private const NumberStyles Number =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    private static ReadOnlySpan<byte> Whitespace => " \t\n\v\f\r"u8;

    /// <summary>Converts text to a blob.</summary>
    /// <remarks>
    /// libSQL ignores whitespace inside a number, and so reads <c>[1 2 3]</c> as <c>[123]</c>. That is an error here.
    /// </remarks>
    /// <exception cref="SqliteException">The text isn't a vector of finite numbers.</exception>
    internal static byte[] Parse(ReadOnlySpan<byte> text, VectorType type)
    {
        text = text.Trim(Whitespace);
        if (text is not [(byte)'[', ..])
        {
            throw VectorErrors.Of("vector: must start with '['; write a vector as '[1, 2.5, 3]'");
        }

        if (text[^1] != (byte)']')
        {
            throw VectorErrors.Of("vector: must end with ']'; write a vector as '[1, 2.5, 3]'");
        }

        ReadOnlySpan<byte> list = text[1..^1].Trim(Whitespace);
        int count = list.IsEmpty ? 0 : list.Count((byte)',') + 1;
        if (count > VectorBlob.DimensionsMax)
        {
            throw VectorErrors.TooManyDimensions();
        }

        double[] elements = new double[count];
        for (int i = 0; i < count; i++)
        {
            int end = i + 1 < count ? list.IndexOf((byte)',') : list.Length;
            ReadOnlySpan<byte> element = list[..end].Trim(Whitespace);
            if (
                !double.TryParse(element, Number, CultureInfo.InvariantCulture, out elements[i])
                || !double.IsFinite(elements[i])
            )
            {
                string shown = Encoding.UTF8.GetString(element[..Math.Min(element.Length, ShownBytesMax)]);
                throw VectorErrors.Of($"vector: invalid float at position {i}: '{shown}'; expected a finite number");
            }

            list = list[Math.Min(end + 1, list.Length)..];
        }

        return VectorBlob.Encode(elements, type);
    }

    /// <summary>Formats elements with six significant digits, like <c>%g</c> in SQLite's <c>printf</c>.</summary>
    internal static ReadOnlySpan<byte> Format(ReadOnlySpan<double> elements)
    {
        Span<byte> text = new byte[(elements.Length * ElementBytesMax) + 2];
        int length = 0;
        text[length++] = (byte)'[';
        foreach (double element in elements)
        {
            if (length > 1)
            {
                text[length++] = (byte)',';
            }

            // SQLite omits the sign of zero, and rounds a tie away from zero, whereas .NET rounds it to even. The next
            // larger magnitude is no longer a tie.
            double value =
                element == 0 ? 0
                : double.IsNormal(element) && Math.Abs(element) < double.MaxValue
                    ? Math.CopySign(Math.BitIncrement(Math.Abs(element)), element)
                : element;
            _ = value.TryFormat(text[length..], out int written, "g6", CultureInfo.InvariantCulture);
            length += written;
        }

        text[length++] = (byte)']';
        return text[..length];
    }
}
