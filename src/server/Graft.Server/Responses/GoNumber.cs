using System.Globalization;

namespace Graft.Server;

/// <summary>
/// Formats doubles like Go's JSON encoder: the shortest digits that round-trip. Exponent notation is used for
/// magnitudes below 1e-6 and from 1e21 up.
/// </summary>
internal static class GoNumber
{
    /// <param name="value">The number, which must be finite.</param>
    internal static string Format(double value)
    {
        string sign = double.IsNegative(value) ? "-" : "";
        double size = Math.Abs(value);
        if (size == 0)
        {
            return $"{sign}0";
        }

        (string digits, int point) = Split(size.ToString("R", CultureInfo.InvariantCulture));
        if (size is >= 1e-6 and < 1e21)
        {
            return sign
                + (
                    point <= 0 ? $"0.{new string('0', -point)}{digits}"
                    : point >= digits.Length ? digits + new string('0', point - digits.Length)
                    : $"{digits[..point]}.{digits[point..]}"
                );
        }

        string fraction = digits.Length > 1 ? $".{digits[1..]}" : "";
        int exponent = point - 1;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{sign}{digits[0]}{fraction}e{(exponent < 0 ? "-" : "+")}{Math.Abs(exponent)}"
        );
    }

    // The number equals 0.Digits times ten to the power of Point.
    private static (string Digits, int Point) Split(string text)
    {
        int e = text.IndexOf('E', StringComparison.Ordinal);
        int exponent =
            e < 0 ? 0 : int.Parse(text.AsSpan(e + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        string mantissa = e < 0 ? text : text[..e];
        int dot = mantissa.IndexOf('.', StringComparison.Ordinal);
        string digits = mantissa.Replace(".", "", StringComparison.Ordinal);
        int point = (dot < 0 ? mantissa.Length : dot) + exponent;
        string significant = digits.TrimStart('0');
        return (significant.TrimEnd('0'), point - (digits.Length - significant.Length));
    }
}
