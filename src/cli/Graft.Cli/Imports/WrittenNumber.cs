using System.Globalization;
using System.Text;

namespace Graft.Cli;

/// <summary>A number as people write it, with a decimal point or comma and optional thousands separators.</summary>
/// <param name="Text">The number in SQLite's notation.</param>
/// <param name="HasFraction">Whether it has a decimal separator.</param>
/// <param name="HasExponent">Whether it has an exponent.</param>
/// <param name="IsGrouped">Whether it has thousands separators.</param>
/// <param name="Doubt">The reason to think that the cell is an identifier and not a quantity.</param>
internal readonly record struct WrittenNumber(
    string Text,
    bool HasFraction,
    bool HasExponent,
    bool IsGrouped,
    WrittenNumber.Resemblance Doubt
)
{
    private const int DecoratedMax = 40;
    private const int FullWidthOffset = 0xFEE0;

    internal enum Resemblance
    {
        None,

        /// <summary>Such as +49, 12E3 or 555 123 456: a number only if the column has values with a fraction.</summary>
        PossibleCode,

        /// <summary>Such as 007, $5, (5) or an integer beyond 64 bits: a number only in a column declared so.</summary>
        Code,
    }

    internal bool IsInteger => !HasFraction && !HasExponent;

    /// <summary>Parses a cell, or returns null if the cell isn't a number.</summary>
    /// <param name="cell">The cell.</param>
    /// <param name="hasDecimalComma">Whether a comma separates the decimals. If so, points may group digits.</param>
    internal static WrittenNumber? Parse(string cell, bool hasDecimalComma) =>
        ParsePlain(cell, hasDecimalComma)
        ?? (
            Undecorate(cell) is { } plain && ParsePlain(plain, hasDecimalComma) is { } amount
                ? amount with
                {
                    Doubt = Resemblance.Code,
                }
                : null
        );

    // Rewrites $5, 5 €, the negative amounts (5) and 5-, and full-width digits. Returns null for any other cell.
    private static string? Undecorate(string cell)
    {
        bool isBare =
            cell is [var start, ..]
            && char.IsAsciiLetterOrDigit(start)
            && char.IsAsciiLetterOrDigit(cell[^1])
            && Ascii.IsValid(cell);
        if (cell.Length > DecoratedMax || isBare || !cell.Any(char.IsDigit))
        {
            return null;
        }

        string text = string.Concat(
            cell.Trim()
                .Select(static each => each is >= '\uFF0B' and <= '\uFF19' ? (char)(each - FullWidthOffset) : each)
        );
        (string sign, text) = text switch
        {
            ['(', .. var inner, ')'] => ("-", inner),
            [.. var inner, '-'] => ("-", inner),
            ['-', .. var inner] => ("-", inner),
            _ => ("", text),
        };
        text =
            sign
            + (
                text is [var first, .. var after] && IsCurrency(first) ? after
                : text is [.. var before, var last] && IsCurrency(last) ? before
                : text
            ).Trim();
        return text == cell ? null : text;

        static bool IsCurrency(char symbol) => char.GetUnicodeCategory(symbol) == UnicodeCategory.CurrencySymbol;
    }

    private static WrittenNumber? ParsePlain(string cell, bool hasDecimalComma)
    {
        ReadOnlySpan<char> rest = cell.AsSpan().Trim();
        char sign = rest is ['+' or '-' or '\u2212', ..] ? rest[0] : '\0';
        rest = rest[(sign == '\0' ? 0 : 1)..];
        if (rest is not [(>= '0' and <= '9') or '.' or ',', ..])
        {
            return null;
        }

        int e = rest.IndexOfAny('e', 'E');
        ReadOnlySpan<char> exponent = e < 0 ? [] : rest[(e + 1)..];
        ReadOnlySpan<char> power = exponent is ['+' or '-', ..] ? exponent[1..] : exponent;
        rest = e < 0 ? rest : rest[..e];
        int mark = rest.IndexOf(hasDecimalComma ? ',' : '.');
        ReadOnlySpan<char> whole = mark < 0 ? rest : rest[..mark];
        ReadOnlySpan<char> fraction = mark < 0 ? [] : rest[(mark + 1)..];
        int at = whole.IndexOfAnyExceptInRange('0', '9');
        char group = at >= 0 ? whole[at] : '\0';
        if (
            whole.Length + fraction.Length == 0
            || fraction.ContainsAnyExceptInRange('0', '9')
            || (e >= 0 && (power.IsEmpty || power.ContainsAnyExceptInRange('0', '9')))
            || (at >= 0 && !HasThousands(whole, group))
        )
        {
            return null;
        }

        string text = cell;
        if (
            group != '\0'
            || e >= 0
            || (hasDecimalComma && mark >= 0)
            || rest.Length + (sign == '-' ? 1 : 0) < cell.Length
        )
        {
            string digits =
                group == '\0' ? whole.ToString() : whole.ToString().Replace($"{group}", "", StringComparison.Ordinal);
            text = string.Concat(sign is '\0' or '+' ? "" : "-", digits, mark < 0 ? "" : ".", fraction);
            text = e < 0 ? text : string.Concat(text, "e", exponent);
        }

        bool isInteger = mark < 0 && e < 0;
        Resemblance doubt =
            whole is ['0', _, ..]
            || (isInteger && !NumberText.FitsInteger(text))
            || (isInteger && group == '.' && whole.Count('.') == 3 && System.Net.IPAddress.TryParse(whole, out _))
                ? Resemblance.Code
            : (isInteger && (sign == '+' || group == ' '))
            || (mark < 0 && e >= 0 && power.Length == exponent.Length && (whole.Length > 1 || power.Length > 2))
                ? Resemblance.PossibleCode
            : Resemblance.None;
        return new WrittenNumber(text, mark >= 0, e >= 0, group != '\0', doubt);
    }

    // The last group has three digits. The groups in the middle have three each, or two each as in India: 12,34,567.
    private static bool HasThousands(ReadOnlySpan<char> whole, char separator)
    {
        if (
            separator is not (',' or '.' or '\'' or '\u2019' or ' ' or '\u00A0' or '\u202F' or '\u2009')
            || whole.IndexOf(separator) > 3
            || whole.LastIndexOf(separator) != whole.Length - 4
        )
        {
            return false;
        }

        string[] groups = whole.ToString().Split(separator);
        int size = separator == ',' && groups is [_, { Length: 2 }, _, ..] ? 2 : 3;
        return Array.TrueForAll(groups, static digits => !digits.AsSpan().ContainsAnyExceptInRange('0', '9'))
            && groups[0] is [not '0', ..]
            && groups[0].Length <= size
            && Array.TrueForAll(groups[1..^1], digits => digits.Length == size);
    }
}
