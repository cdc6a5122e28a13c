using System.Globalization;
using System.Security;

namespace Graft.Sqlite;

/// <summary>
/// Builds a time zone's table from user input. Used only by the node or command that proposes the time zone.
/// </summary>
internal static class TimeZoneSearch
{
    private const long Day = 24 * 3600;

    internal static SqlTimeZone Find(string text)
    {
        if (text.Equals("UTC", StringComparison.OrdinalIgnoreCase))
        {
            return SqlTimeZone.Utc;
        }

        if (TryReadOffset(text, out int offset))
        {
            return SqlTimeZone.Of(text, offset, []);
        }

        // Look up only system time zone names, never a path to an arbitrary file.
        bool isName =
            SqlTimeZone.IsName(text) && !text.Contains("..", StringComparison.Ordinal) && text[0] is not ('/' or '.');
        if (isName && FindByName(text) is { } zone)
        {
            return zone;
        }

        // Few time zone names contain a digit, so treat this as a POSIX rule.
        return isName && text.AsSpan().ContainsAnyInRange('0', '9')
            ? PosixTimeZone.Read(text)
            : throw new ArgumentException(Unknown(text), paramName: null);
    }

    // Prefer the system's tzdata, which an administrator can update. Windows has none: .NET needs ICU to map an IANA
    // name to a Windows time zone, which then lacks most of the history.
    private static SqlTimeZone? FindByName(string name) =>
        OperatingSystem.IsWindows()
            ? BundledTimeZones.Find(name) ?? FindInSystem(name)
            : FindInSystem(name)
                // The system's names are case-sensitive, so try the standard spelling too.
                ?? (BundledTimeZones.Find(name) is { } bundled ? FindInSystem(bundled.Name) ?? bundled : null);

    // A directory name such as Europe causes a SecurityException.
    private static SqlTimeZone? FindInSystem(string name)
    {
        try
        {
            return TableOf(TimeZoneInfo.FindSystemTimeZoneById(name));
        }
        catch (Exception exception)
            when (exception is TimeZoneNotFoundException or InvalidTimeZoneException or SecurityException)
        {
            return null;
        }
    }

    // Samples TimeZoneInfo, which reads the time zone data on every platform that .NET supports. Daily samples suffice,
    // because no time zone changes twice in one day.
    private static SqlTimeZone TableOf(TimeZoneInfo zone)
    {
        var changes = new List<(long, int)>();
        int first = OffsetAt(zone, 0);
        int before = first;
        for (long day = 0; day < SqlTimeZone.LastSecond; day += Day)
        {
            long end = Math.Min(day + Day, SqlTimeZone.LastSecond);
            int after = OffsetAt(zone, end);
            if (after == before)
            {
                continue;
            }

            long last = day;
            while (end - last > 1)
            {
                long middle = last + ((end - last) / 2);
                (last, end) = OffsetAt(zone, middle) == before ? (middle, end) : (last, middle);
            }

            changes.Add((end, after));
            before = after;
        }

        return SqlTimeZone.Of(zone.Id, first, changes);
    }

    private static int OffsetAt(TimeZoneInfo zone, long second) =>
        (int)zone.GetUtcOffset(DateTimeOffset.FromUnixTimeSeconds(second)).TotalSeconds;

    // Uses the ISO 8601 sign convention: east of Greenwich is positive.
    private static bool TryReadOffset(string text, out int offset)
    {
        offset = 0;
        if (
            text is not ['+' or '-', _, _, ':', _, _]
            || !TimeSpan.TryParseExact(text.AsSpan(1), @"hh\:mm", CultureInfo.InvariantCulture, out TimeSpan distance)
            || distance.TotalHours > 18
        )
        {
            return false;
        }

        offset = (int)distance.TotalSeconds * (text[0] == '-' ? -1 : 1);
        return true;
    }

    private static string Unknown(string text)
    {
        string suffix = $"/{text.Replace(' ', '_')}";
        string[] suggestions =
        [
            .. BundledTimeZones.Names.Where(name => name.EndsWith(suffix, StringComparison.OrdinalIgnoreCase)).Take(3),
        ];
        return suggestions.Length > 0
            ? $"unknown time zone '{text}'; did you mean {string.Join(" or ", suggestions)}?"
            : $"unknown time zone '{text}'; expected a name such as Europe/Berlin, a UTC offset such as "
                + "+05:30, or a POSIX TZ rule such as CET-1CEST,M3.5.0,M10.5.0/3";
    }
}
