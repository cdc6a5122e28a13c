using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Converts decimals to and from the text format in which <c>Microsoft.Data.Sqlite</c> stores them (see its
/// <c>SqliteValueReader</c> and <c>SqliteValueBinder</c>).
/// </summary>
internal static class DecimalText
{
    /// <summary>An upper bound on the length of a formatted decimal.</summary>
    internal const int BytesMax = 64;

    /// <summary>.NET's error message for a decimal overflow.</summary>
    internal const string TooLarge = "Value was either too large or too small for a Decimal.";

    private const NumberStyles Styles = NumberStyles.Number | NumberStyles.AllowExponent;

    // Longer strings are not parsed for comparison, because that would take too long.
    private const int ComparedBytesMax = 1_000;

    private const int ShownBytesMax = 100;

    private static readonly string Form = $"0.0{new string('#', 27)}";

    /// <summary>Parses a decimal from the text form of a SQLite value.</summary>
    internal static bool TryParse(ReadOnlySpan<byte> text, out decimal value) =>
        decimal.TryParse(text, Styles, CultureInfo.InvariantCulture, out value);

    /// <summary>Returns .NET's error message for a string that cannot be parsed.</summary>
    internal static string WhyNot(ReadOnlySpan<byte> text)
    {
        try
        {
            decimal.Parse(text, Styles, CultureInfo.InvariantCulture);
        }
        catch (OverflowException)
        {
            return TooLarge;
        }
        catch (FormatException)
        {
            // The message is built below.
        }

        string shown = Encoding.UTF8.GetString(text[..Math.Min(text.Length, ShownBytesMax)]);
        return $"The input string '{shown}' was not in a correct format.";
    }

    /// <summary>Formats a decimal.</summary>
    /// <param name="value">The number.</param>
    /// <param name="text">A buffer of at least <see cref="BytesMax"/> bytes.</param>
    /// <returns>The number of bytes written.</returns>
    internal static int Write(decimal value, Span<byte> text)
    {
        bool fits = value.TryFormat(text, out int length, Form, CultureInfo.InvariantCulture);
        Consensus.Invariant.Check(fits);
        return length;
    }

    /// <summary>The collation's comparison. Strings that are not decimals sort last, in byte order.</summary>
    internal static int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        bool isLeftDecimal = IsDecimal(left, out decimal first);
        bool isRightDecimal = IsDecimal(right, out decimal second);
        return isLeftDecimal && isRightDecimal ? decimal.Compare(first, second)
            : isLeftDecimal ? -1
            : isRightDecimal ? 1
            : left.SequenceCompareTo(right);
    }

    private static bool IsDecimal(ReadOnlySpan<byte> text, out decimal value)
    {
        value = default;
        return text.Length <= ComparedBytesMax && TryParse(text, out value);
    }
}
