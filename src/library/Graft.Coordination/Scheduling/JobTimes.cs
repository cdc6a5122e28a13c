using System.Globalization;
using Cronos;

namespace Graft.Coordination;

/// <summary>The schedule of a job.</summary>
internal abstract class JobTimes
{
    /// <summary>The schedule description of a job that the application no longer has.</summary>
    internal const string None = "never: the program doesn't have this job any more";

    /// <summary>Returns the first occurrence after a given time.</summary>
    /// <param name="after">The exclusive lower bound.</param>
    /// <param name="since">When the schedule was registered with the cluster.</param>
    /// <returns>The occurrence, or null if there is none.</returns>
    internal abstract DateTimeOffset? Next(DateTimeOffset after, DateTimeOffset since);

    /// <summary>Returns the last occurrence at or before a given time, or null if there is none.</summary>
    internal abstract DateTimeOffset? Last(DateTimeOffset until, DateTimeOffset since);

    internal static JobTimes Every(TimeSpan interval)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromSeconds(1));
        return new Intervals(interval);
    }

    internal static JobTimes Cron(string expression, TimeZoneInfo zone)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(expression);
        int fields = expression.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length;
        try
        {
            CronFormat format = fields == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard;
            return new CronTimes(CronExpression.Parse(expression, format), zone);
        }
        catch (CronFormatException exception)
        {
            throw new ArgumentException(
                $"Invalid cron expression '{expression}'. Expected minute, hour, day of month, month and day of "
                    + $"week, as in '30 3 * * MON-FRI'. {exception.Message}",
                nameof(expression),
                exception
            );
        }
    }

    private sealed class Intervals(TimeSpan interval) : JobTimes
    {
        public override string ToString() => $"every {interval.ToString("c", CultureInfo.InvariantCulture)}";

        // The registration time may be in the future if the leader's clock ran ahead. That time still determines the
        // phase of the interval.
        internal override DateTimeOffset? Next(DateTimeOffset after, DateTimeOffset since) =>
            At(since, CountOf(after, since) + 1);

        internal override DateTimeOffset? Last(DateTimeOffset until, DateTimeOffset since) =>
            CountOf(until, since) is not 0 and var count ? At(since, count) : null;

        private long CountOf(DateTimeOffset time, DateTimeOffset since)
        {
            (long count, long left) = Math.DivRem((time - since).Ticks, interval.Ticks);
            return left < 0 ? count - 1 : count;
        }

        // Returns null outside the range of DateTimeOffset, because an application may use TimeSpan.MaxValue to mean
        // "never". Uses Int128, because multiplying a TimeSpan goes through a double and loses precision.
        private DateTimeOffset? At(DateTimeOffset since, long count)
        {
            Int128 ticks = since.UtcTicks + ((Int128)count * interval.Ticks);
            return ticks >= 0 && ticks <= DateTimeOffset.MaxValue.Ticks
                ? new DateTimeOffset((long)ticks, TimeSpan.Zero)
                : null;
        }
    }

    private sealed class CronTimes(CronExpression expression, TimeZoneInfo zone) : JobTimes
    {
        public override string ToString() =>
            zone.Equals(TimeZoneInfo.Utc) ? $"{expression}" : $"{expression} in {zone.Id}";

        internal override DateTimeOffset? Next(DateTimeOffset after, DateTimeOffset since) =>
            expression.GetNextOccurrence(after, zone)?.ToUniversalTime();

        // For a time that daylight saving skips, Cronos returns an occurrence after the gap when searching forward, but
        // before the gap when searching backward (GetPreviousOccurrenceConsideringTimeZone). Last must agree with Next,
        // or the job would run twice.
        internal override DateTimeOffset? Last(DateTimeOffset until, DateTimeOffset since)
        {
            DateTimeOffset? last = expression.GetPreviousOccurrence(until, zone, inclusive: true)?.ToUniversalTime();
            while (last is { } found && Next(found, since) is { } later && later <= until)
            {
                last = later;
            }

            return last;
        }
    }
}
