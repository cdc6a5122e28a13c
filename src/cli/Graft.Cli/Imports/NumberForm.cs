namespace Graft.Cli;

/// <summary>
/// Classifies short numbers, such as 12, -0.50 and 3,25, by everything that the detection of a column's type depends
/// on, except for years and versions. A column has few forms, however many cells it has.
/// </summary>
internal static class NumberForm
{
    /// <summary>Returns a key that numbers of the same form share, or null for any other cell.</summary>
    /// <remarks>
    /// A form consists of the sign, the separator, the number of digits on each side of it, the number of leading
    /// zeros, and whether the last digit is zero. Longer numbers have no form, because their rounding depends on all
    /// digits.
    /// </remarks>
    internal static int? Of(string cell)
    {
        if (cell.Length > NumberStats.LongestExact)
        {
            return null;
        }

        int sign = cell is ['-', ..] ? 1 : 0;
        int digits = 0;
        int zeros = 0;
        int whole = 0;
        char separator = '\0';
        foreach (char each in cell.AsSpan(sign))
        {
            if (char.IsAsciiDigit(each))
            {
                zeros += zeros == digits && each == '0' ? 1 : 0;
                digits++;
            }
            else if (each is '.' or ',' && digits > 0 && whole == 0)
            {
                (separator, whole) = (each, digits);
            }
            else
            {
                return null;
            }
        }

        // Each count is at most 15, and so fits in four bits.
        return digits == whole
            ? null
            : (separator << 14)
                | (digits << 10)
                | (whole << 6)
                | (zeros << 2)
                | (sign << 1)
                | (cell[^1] == '0' ? 1 : 0);
    }
}
