using System.Buffers;
using System.Globalization;

namespace Graft.Cli;

/// <summary>
/// Determines which strings round-trip as SQLite numbers, so that they read back with the same characters.
/// </summary>
internal static class NumberText
{
    // SQLite prints a REAL with this many digits, and with an exponent if it needs more or is below 0.0001:
    // printf("%!.15g"), https://sqlite.org/datatype3.html.
    private const int DigitsMax = 15;
    private const string BelowPlain = "0.0000";

    // Every number with up to this many digits fits in 64 bits.
    private const int IntegerDigits = 18;

    // The exact decimal form of a REAL never has more significant digits.
    private const int PrintedDigitsMax = 767;
    private static readonly SearchValues<char> Plain = SearchValues.Create("0123456789.");
    private static readonly SearchValues<char> Written = SearchValues.Create("0123456789.,eE+-'\u00A0\u202F ");

    /// <summary>True for 7 and -12. False for 007, +49 and values beyond 64 bits.</summary>
    internal static bool IsInteger(string text)
    {
        ReadOnlySpan<char> digits = text.AsSpan(text.StartsWith('-') ? 1 : 0);
        return text == "0"
            || (digits is [not '0', ..] && !digits.ContainsAnyExceptInRange('0', '9') && FitsInteger(text));
    }

    /// <summary>Whether digits with an optional sign fit in 64 bits.</summary>
    internal static bool FitsInteger(string digits) =>
        digits.Length <= IntegerDigits
        || long.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _);

    /// <summary>True for 1.5 and 2.0. False for 1.50, 1e3 and .5.</summary>
    internal static bool IsReal(string text)
    {
        ReadOnlySpan<char> digits = text.AsSpan(text.StartsWith('-') ? 1 : 0);
        int point = digits.IndexOf('.');
        if (
            point <= 0
            || point == digits.Length - 1
            || digits.Length - 1 > DigitsMax
            || digits.ContainsAnyExcept(Plain)
        )
        {
            return false;
        }

        return !(digits[0] == '0' && point > 1)
            && (digits[^1] != '0' || digits.Length - point == 2)
            && digits.LastIndexOf('.') == point
            && !digits.StartsWith(BelowPlain, StringComparison.Ordinal)
            && text != "-0.0";
    }

    /// <summary>
    /// Whether a REAL has no fraction, such as 2.0, which a column that also stores integers would turn into 2.
    /// </summary>
    internal static bool IsWhole(string real) => real.EndsWith(".0", StringComparison.Ordinal);

    /// <summary>
    /// Returns the number of decimal places: 2 for 99.90, 0 for 12, and -1 for other notations, such as 007 or 1e3.
    /// </summary>
    internal static int CountDecimals(string text)
    {
        ReadOnlySpan<char> digits = text.AsSpan(text.StartsWith('-') ? 1 : 0);
        int point = digits.IndexOf('.');
        ReadOnlySpan<char> whole = point < 0 ? digits : digits[..point];
        ReadOnlySpan<char> decimals = point < 0 ? [] : digits[(point + 1)..];
        return
            whole.IsEmpty
            || (point >= 0 && decimals.IsEmpty)
            || (whole[0] == '0' && whole.Length > 1)
            || whole.ContainsAnyExceptInRange('0', '9')
            || decimals.ContainsAnyExceptInRange('0', '9')
            ? -1
            : decimals.Length;
    }

    /// <summary>
    /// Whether a decimal could be a version number, as 1.10 may follow 1.9. False for numbers with a minus sign,
    /// or more than two digits on either side of the point.
    /// </summary>
    internal static bool CouldBeVersion(string text) =>
        text[0] != '-'
        && text.IndexOf('.', StringComparison.Ordinal) is (1 or 2) and var point
        && text.Length - point <= 3;

    /// <summary>
    /// Whether a number would be rounded when stored: the number has more digits than a REAL preserves, and can't be
    /// stored as an integer.
    /// </summary>
    /// <param name="text">A number.</param>
    /// <param name="isReal">Whether the column stores only REAL values.</param>
    internal static bool IsRounded(string text, bool isReal)
    {
        if (
            (text.Length <= DigitsMax && !text.AsSpan().ContainsAny('e', 'E'))
            || (!isReal && long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _))
        )
        {
            return false;
        }

        double value = double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        string shortest = value.ToString("R", CultureInfo.InvariantCulture);
        if (shortest == text)
        {
            return false;
        }

        (string Digits, long Exponent) written = DigitsOf(text);

        // A program may print a REAL with more digits than necessary, such as 0.10000000000000001 for 0.1. The REAL
        // then reproduces all of those digits.
        return written != DigitsOf(shortest)
            && !(
                text.AsSpan().ContainsAny(".eE")
                && written.Digits.Length is > DigitsMax and <= PrintedDigitsMax
                && written == DigitsOf(value.ToString($"E{written.Digits.Length - 1}", CultureInfo.InvariantCulture))
            );
    }

    /// <summary>
    /// Whether a number is a REAL as <c>sqlite3 -json</c> prints it: with up to 20 digits, the last of which are
    /// inexact. For example, 4.4 becomes 4.4000000000000003552 instead of 4.4000000000000003553.
    /// </summary>
    internal static bool IsPrintedReal(string text)
    {
        const decimal Tolerance = 5e-18m;
        double value = double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        (string digits, long exponent) = DigitsOf(text);
        return digits.Length is > DigitsMax + 1 and <= 20
            && double.IsNormal(value)
            && DigitsOf(value.ToString("E24", CultureInfo.InvariantCulture)) is var exact
            && exact.Exponent == exponent
            && Math.Abs((FractionOf(digits) / FractionOf(exact.Digits)) - 1) <= Tolerance;

        static decimal FractionOf(string digits) => decimal.Parse($"0.{digits}", CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Whether a person would read the string as a number, in any notation: 007, 1.50, 12E3, 1,234.5, -3 %.
    /// </summary>
    internal static bool LooksLikeNumber(string text)
    {
        ReadOnlySpan<char> rest = text.AsSpan().Trim().Trim("+-$€£%()").Trim();
        return rest.Length > 0
            && rest.ContainsAnyInRange('0', '9')
            && !rest.ContainsAnyExcept(Written)
            && (char.IsAsciiDigit(rest[0]) || rest[0] is '.' or ',');
    }

    /// <summary>True for the IPv4 address 10.100.200.123. False for 1.200.000.000 and 10.100.200.300.</summary>
    internal static bool IsAddress(string text) =>
        text.AsSpan().Count('.') == 3
        && System.Net.IPAddress.TryParse(text, out System.Net.IPAddress? address)
        && address.ToString() == text;

    // Returns the significant digits and the decimal exponent, which are equal for 1.50E2 and 150.
    private static (string Digits, long Exponent) DigitsOf(string text)
    {
        int e = text.AsSpan().IndexOfAny('e', 'E');
        string mantissa = (e < 0 ? text : text[..e]).TrimStart('+', '-');
        int point = mantissa.IndexOf('.', StringComparison.Ordinal);
        string digits = mantissa.Replace(".", "", StringComparison.Ordinal);
        long exponent = point < 0 ? digits.Length : point;
        if (
            e >= 0
            && int.TryParse(
                text.AsSpan(e + 1),
                NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture,
                out int power
            )
        )
        {
            exponent += power;
        }

        string significant = digits.TrimStart('0');
        exponent -= digits.Length - significant.Length;
        significant = significant.TrimEnd('0');
        return (significant, significant.Length == 0 ? 0 : exponent);
    }
}
