using System.Globalization;
using System.Text;

namespace Graft.Server;

/// <summary>Renders values of DATE, DATETIME and TIMESTAMP columns as RFC 3339, like rqlite.</summary>
/// <remarks>
/// A value that isn't a time is left unchanged, whereas rqlite turns it into the first second of year 1.
/// </remarks>
internal static class RenderedTime
{
    // Larger values are interpreted as milliseconds.
    private const long SecondsMax = 1_000_000_000_000;

    private const int DateLength = 10;

    private static readonly string[] Formats =
    [
        "yyyy-MM-dd HH:mm:ss",
        "yyyy-MM-ddTHH:mm:ss",
        "yyyy-MM-dd HH:mm",
        "yyyy-MM-ddTHH:mm",
        "yyyy-MM-dd",
    ];

    /// <summary>Renders Unix seconds or milliseconds. Returns null outside the years 1 to 9999.</summary>
    internal static string? Of(long value)
    {
        bool isMilliseconds = value is > SecondsMax or < -SecondsMax;
        long milliseconds = isMilliseconds ? value : value * 1000;
        return
            milliseconds < DateTimeOffset.MinValue.ToUnixTimeMilliseconds()
            || milliseconds > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? null
            : DateTimeOffset
                .FromUnixTimeMilliseconds(milliseconds)
                .ToString("yyyy-MM-ddTHH:mm:ss.FFF", CultureInfo.InvariantCulture) + "Z";
    }

    /// <summary>
    /// Renders a string in one of SQLite's time formats, keeping any fraction and offset. Returns null for any other
    /// string.
    /// </summary>
    internal static string? Of(ReadOnlySpan<byte> utf8)
    {
        if (utf8.Length is < 10 or > 40)
        {
            return null;
        }

        string text = Encoding.UTF8.GetString(utf8);
        string rest = text.EndsWith('Z') ? text[..^1] : text;
        string offset = "Z";
        if (rest.Length > 16 && rest[^6] is '+' or '-' && rest[^3] == ':')
        {
            if (!IsOffset(rest[^5..]))
            {
                return null;
            }

            offset = rest[^6..] is "+00:00" or "-00:00" ? "Z" : rest[^6..];
            rest = rest[..^6];
        }

        // Keep the fraction as a string, because it may have more digits than DateTime can hold.
        string fraction = "";
        int dot = rest.IndexOf('.', StringComparison.Ordinal);
        if (dot >= 0)
        {
            fraction = rest[(dot + 1)..];
            rest = rest[..dot];
            if (dot != 19 || fraction.Length is 0 or > 9 || fraction.AsSpan().ContainsAnyExceptInRange('0', '9'))
            {
                return null;
            }

            fraction = fraction.TrimEnd('0');
        }

        // .NET would move hour 24 to the next day. Go's time package, which rqlite uses, rejects it.
        if (
            !DateTime.TryParseExact(rest, Formats, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTime time)
            || rest.AsSpan(DateLength) is [_, '2', '4', ..]
        )
        {
            return null;
        }

        string seconds = time.ToString("yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture);
        return $"{seconds}{(fraction.Length > 0 ? "." : "")}{fraction}{offset}";
    }

    private static bool IsOffset(string text) =>
        int.TryParse(text.AsSpan(0, 2), NumberStyles.None, CultureInfo.InvariantCulture, out int hours)
        && hours < 24
        && int.TryParse(text.AsSpan(3), NumberStyles.None, CultureInfo.InvariantCulture, out int minutes)
        && minutes < 60;
}
