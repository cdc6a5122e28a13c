using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Converts SQLite values between types by the rules of <c>sqlite3_column_*</c> (sqlite.org/c3ref/column_blob.html).
/// </summary>
internal static class StoredValue
{
    // SQLite prints this many significant digits of a double and uses an exponent for larger numbers.
    private const int Digits = 17;

    /// <summary>Converts to an integer. Parses the numeric prefix of text or a blob, and truncates a double.</summary>
    internal static long ToInteger(in SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Integer => value.Integer,
            SqlValueKind.Real => value.Real switch
            {
                <= long.MinValue => long.MinValue,
                >= long.MaxValue => long.MaxValue,
                var real => (long)real,
            },
            SqlValueKind.Text or SqlValueKind.Blob => ReadInteger(value.Bytes.Span),
            _ => 0,
        };

    /// <summary>Converts to a double. Parses the numeric prefix of text or a blob.</summary>
    internal static double ToReal(in SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Real => value.Real,
            SqlValueKind.Integer => value.Integer,
            SqlValueKind.Text or SqlValueKind.Blob => ReadReal(value.Bytes.Span),
            _ => 0,
        };

    /// <summary>Converts to a string.</summary>
    internal static string ToText(in SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Text or SqlValueKind.Blob => Encoding.UTF8.GetString(value.Bytes.Span),
            SqlValueKind.Integer => value.Integer.ToString(CultureInfo.InvariantCulture),
            SqlValueKind.Real => ToText(value.Real),
            _ => "",
        };

    /// <summary>Converts to bytes. A number yields the bytes of its text form.</summary>
    internal static byte[] ToBlob(in SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Text or SqlValueKind.Blob => value.Bytes.ToArray(),
            SqlValueKind.Null => [],
            _ => Encoding.UTF8.GetBytes(ToText(value)),
        };

    /// <summary>
    /// Formats a double as SQLite does: always with a decimal point, and with an exponent for very large or small
    /// values.
    /// </summary>
    private static string ToText(double real)
    {
        if (double.IsInfinity(real))
        {
            return real > 0 ? "Inf" : "-Inf";
        }

        if (real == 0)
        {
            return "0.0";
        }

        (string digits, int exponent) = DigitsOf(Math.Abs(real));
        string sign = real < 0 ? "-" : "";
        if (exponent is < -4 or >= Digits)
        {
            string fraction = digits.Length > 1 ? digits[1..] : "0";
            string power = exponent.ToString("+00;-00", CultureInfo.InvariantCulture);
            return $"{sign}{digits[0]}.{fraction}e{power}";
        }

        if (exponent < 0)
        {
            return $"{sign}0.{new string('0', -exponent - 1)}{digits}";
        }

        return digits.Length <= exponent + 1
            ? $"{sign}{digits.PadRight(exponent + 1, '0')}.0"
            : $"{sign}{digits[..(exponent + 1)]}.{digits[(exponent + 1)..]}";
    }

    // SQLite prints 17 digits, or fewer if the last ones are nines or zeros and the shorter form parses to the same
    // double (util.c, sqlite3FpDecode).
    private static (string Digits, int Exponent) DigitsOf(double real)
    {
        // SQLite generates 18 digits, based on the decimal exponent of the largest power of two that does not exceed
        // the number, so the number itself may get 19. That count determines how the last digit is rounded.
        int exponent = ExponentOf(real.ToString("E30", CultureInfo.InvariantCulture));
        int length = Digits + 1 + exponent - ((Math.ILogB(real) * 78913) >> 18);
        string text = real.ToString(length == Digits + 1 ? "E17" : "E18", CultureInfo.InvariantCulture);
        exponent = ExponentOf(text);
        string digits = text[..text.IndexOf('E', StringComparison.Ordinal)].Replace(".", "", StringComparison.Ordinal);
        int kept = Digits;
        bool endsInNines = digits.AsSpan(14, 2) is "99";
        if (endsInNines || exponent + 1 >= digits.Length || digits.AsSpan(13, 3) is "000")
        {
            int shorter = digits.AsSpan(0, endsInNines ? 14 : 13).TrimEnd(endsInNines ? '9' : '0').Length;
            ulong number = ReadDigits(digits[..shorter]) + (endsInNines ? 1UL : 0);
            string same = string.Create(CultureInfo.InvariantCulture, $"{number}E{exponent + 1 - shorter}");
            kept = double.Parse(same, CultureInfo.InvariantCulture) == real ? shorter + 1 : kept;
        }

        ulong rounded = ReadDigits(digits[..kept]) + (digits[kept] >= '5' ? 1UL : 0);
        string shown = rounded.ToString(CultureInfo.InvariantCulture);
        return (shown.TrimEnd('0'), exponent + shown.Length - kept);
    }

    private static int ExponentOf(string text) =>
        int.Parse(text.AsSpan(text.IndexOf('E', StringComparison.Ordinal) + 1), CultureInfo.InvariantCulture);

    private static ulong ReadDigits(string digits) =>
        digits.Length == 0 ? 0 : ulong.Parse(digits, CultureInfo.InvariantCulture);

    private static long ReadInteger(ReadOnlySpan<byte> text)
    {
        int at = SkipWhitespace(text);
        bool isNegative = at < text.Length && text[at] == '-';
        at += at < text.Length && text[at] is (byte)'-' or (byte)'+' ? 1 : 0;
        UInt128 value = 0;
        for (; at < text.Length && text[at] is >= (byte)'0' and <= (byte)'9'; at++)
        {
            value = value > ulong.MaxValue ? value : (value * 10) + (uint)(text[at] - '0');
        }

        return value <= long.MaxValue ? (isNegative ? -(long)value : (long)value)
            : isNegative ? long.MinValue
            : long.MaxValue;
    }

    private static double ReadReal(ReadOnlySpan<byte> text)
    {
        int start = SkipWhitespace(text);
        int at = start + (start < text.Length && text[start] is (byte)'-' or (byte)'+' ? 1 : 0);
        int whole = SkipDigits(text, at);
        int digits = whole - at;
        at = whole;
        if (at < text.Length && text[at] == '.')
        {
            int fraction = SkipDigits(text, at + 1);
            digits += fraction - at - 1;
            at = fraction;
        }

        if (digits == 0)
        {
            return 0;
        }

        if (at < text.Length && text[at] is (byte)'e' or (byte)'E')
        {
            int exponent = at + 1;
            exponent += exponent < text.Length && text[exponent] is (byte)'-' or (byte)'+' ? 1 : 0;
            int end = SkipDigits(text, exponent);
            at = end > exponent ? end : at;
        }

        return double.Parse(text[start..at], NumberStyles.Float, CultureInfo.InvariantCulture);
    }

    private static int SkipDigits(ReadOnlySpan<byte> text, int at)
    {
        while (at < text.Length && text[at] is >= (byte)'0' and <= (byte)'9')
        {
            at++;
        }

        return at;
    }

    private static int SkipWhitespace(ReadOnlySpan<byte> text)
    {
        int at = 0;
        while (at < text.Length && text[at] is (byte)' ' or (>= 9 and <= 13))
        {
            at++;
        }

        return at;
    }
}
