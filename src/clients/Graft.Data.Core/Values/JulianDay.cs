namespace Graft.Data;

/// <summary>
/// Converts Julian day numbers, SQLite's numeric time format: days since noon on 24 November 4714 BC.
/// </summary>
internal static class JulianDay
{
    private const long MillisecondsPerDay = 86_400_000;

    // 1 January of the year 1, as a Julian day number in milliseconds.
    private const long YearOne = 148_731_163_200_000;

    /// <summary>Converts a date and time to a Julian day number.</summary>
    internal static double Of(DateTime time) =>
        (YearOne + (time.Date.Ticks / TimeSpan.TicksPerMillisecond) + OfDay(TimeOnly.FromDateTime(time)))
        / (double)MillisecondsPerDay;

    /// <summary>Converts a time of day to a fraction of a day.</summary>
    internal static double Of(TimeOnly time) => OfDay(time) / (double)MillisecondsPerDay;

    /// <summary>Converts a Julian day number to a date and time, with millisecond precision.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The date is before the year 1 or after 9999.</exception>
    /// <exception cref="InvalidOperationException">The number is not finite.</exception>
    internal static DateTime ToTime(double days)
    {
        if (!double.IsFinite(days))
        {
            throw new InvalidOperationException("Values representing Julian dates must be finite double values.");
        }

        double milliseconds = Math.Floor((days * MillisecondsPerDay) + 0.5) - YearOne;
        return milliseconds is >= 0 and <= 315_537_897_599_999
            ? new DateTime((long)milliseconds * TimeSpan.TicksPerMillisecond)
            : throw new ArgumentOutOfRangeException(
                nameof(days),
                days,
                "The Julian day number must represent a date between the years 1 and 9999."
            );
    }

    // Adds seconds and milliseconds as doubles and truncates, as Microsoft.Data.Sqlite does. The result can be one
    // millisecond too low.
    private static long OfDay(TimeOnly time) =>
        (time.Hour * 3_600_000L) + (time.Minute * 60_000L) + (long)((time.Second + (time.Millisecond / 1000.0)) * 1000);
}
