using NodaTime;
using NodaTime.TimeZones;

namespace Graft.Sqlite;

/// <summary>Noda Time's copy of the IANA time zone database, for machines that have none.</summary>
internal static class BundledTimeZones
{
    /// <summary>The names of all time zones, including aliases.</summary>
    internal static IEnumerable<string> Names => TzdbDateTimeZoneSource.Default.GetIds().Order(StringComparer.Ordinal);

    /// <summary>Returns the time zone with this name in any letter case, or null.</summary>
    internal static SqlTimeZone? Find(string name)
    {
        if (Names.FirstOrDefault(known => known.Equals(name, StringComparison.OrdinalIgnoreCase)) is not { } id)
        {
            return null;
        }

        ZoneInterval[] intervals =
        [
            .. TzdbDateTimeZoneSource
                .Default.ForId(id)
                .GetZoneIntervals(NodaConstants.UnixEpoch, Instant.FromUnixTimeSeconds(SqlTimeZone.LastSecond + 1)),
        ];
        return SqlTimeZone.Of(
            id,
            intervals[0].WallOffset.Seconds,
            intervals.Skip(1).Select(static next => (next.Start.ToUnixTimeSeconds(), next.WallOffset.Seconds))
        );
    }
}
