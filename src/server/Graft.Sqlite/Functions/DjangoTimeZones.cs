using System.Globalization;
using NodaTime;
using NodaTime.TimeZones;

namespace Graft.Sqlite;

/// <summary>Converts times between the time zones that Django names in its SQL.</summary>
/// <remarks>
/// Uses the IANA database in Noda Time, never the machine's, so that all nodes and every replay compute the same
/// results. <see cref="SqlTimeZone"/> can't serve here: it is a single zone, and covers only 1970 to 2038.
/// </remarks>
internal static class DjangoTimeZones
{
    /// <summary>
    /// The version of the IANA database in rule set 8. Indexes store converted times, so another version requires a new
    /// rule set that rebuilds them, and this version must stay available for rule set 8.
    /// </summary>
    internal const string DataVersion = "2026f";

    private const long UnixEpochSeconds = 62_135_596_800;

    /// <summary>Converts a time from the zone in which it is stored to another one.</summary>
    /// <param name="value">The stored time.</param>
    /// <param name="from">An IANA name; null if Django doesn't use time zones.</param>
    /// <param name="to">An IANA name, an offset such as <c>+05:30</c>, both (<c>UTC+05:30</c>), or null.</param>
    /// <exception cref="SqliteException">A zone is unknown, or the value has no time.</exception>
    internal static DjangoTimestamp Convert(DjangoTimestamp value, string? from, string? to)
    {
        if (string.IsNullOrEmpty(from))
        {
            return to is null ? value : throw FunctionCall.Error("the time zone of the stored value is missing");
        }

        _ = value.RequireTime();
        DateTimeZone source = Find(from) ?? throw Unknown(from);
        DateTimeZone? target = to is null ? source : Find(to);
        if (target is null)
        {
            int sign = to.AsSpan().LastIndexOfAny('+', '-');
            if (sign < 0 || !TryReadOffset(to.AsSpan(sign + 1), out long offset))
            {
                throw Unknown(to);
            }

            value = value.Add(to![sign] == '+' ? offset : -offset);
            target = sign == 0 ? source : Find(to[..sign]) ?? throw Unknown(to);
        }

        if (ReferenceEquals(source, target))
        {
            return value;
        }

        // A repeated or skipped local time gets the offset from before the transition, like fold=0 in Python.
        var local = NodaTime.Instant.FromUnixTimeSeconds(
            (value.Microseconds / TimeSpan.MicrosecondsPerSecond) - UnixEpochSeconds
        );
        int before = ReferenceEquals(source, DateTimeZone.Utc)
            ? 0
            : source.MapLocal(local.InUtc().LocalDateTime).EarlyInterval.WallOffset.Seconds;
        int after = target.GetUtcOffset(local - Duration.FromSeconds(before)).Seconds;
        return value.Add((after - before) * TimeSpan.MicrosecondsPerSecond);
    }

    private static DateTimeZone? Find(string name)
    {
        if (name == "UTC")
        {
            return DateTimeZone.Utc;
        }

        // An application that embeds the server can replace the package.
        TzdbDateTimeZoneSource data = TzdbDateTimeZoneSource.Default;
        return data.TzdbVersion != DataVersion
                ? throw FunctionCall.Error(
                    $"time zones require the IANA database {DataVersion}, but this node's NodaTime package has "
                        + $"{data.TzdbVersion}; use the version of the package that Graft references"
                )
            : data.CanonicalIdMap.ContainsKey(name) ? DateTimeZoneProviders.Tzdb[name]
            : null;
    }

    private static bool TryReadOffset(ReadOnlySpan<char> text, out long microseconds)
    {
        bool isOffset = TimeOnly.TryParseExact(
            text,
            ["H:mm", "HHmm", "HH"],
            CultureInfo.InvariantCulture,
            DateTimeStyles.None,
            out TimeOnly offset
        );
        microseconds = offset.Ticks / TimeSpan.TicksPerMicrosecond;
        return isOffset;
    }

    private static SqliteException Unknown(string? name) =>
        FunctionCall.Error(
            $"unknown time zone '{name}'; expected a name in the IANA database {DataVersion}, such as Europe/Berlin, "
                + "or an offset such as +05:30"
        );
}
