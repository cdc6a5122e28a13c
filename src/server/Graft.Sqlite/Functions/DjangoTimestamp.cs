using System.Globalization;

namespace Graft.Sqlite;

/// <summary>A date with an optional time and no time zone, in the text format that Django stores in SQLite.</summary>
/// <param name="Date">The date.</param>
/// <param name="Time">The time, in whole microseconds; null if the value is only a date.</param>
internal readonly record struct DjangoTimestamp(DateOnly Date, TimeOnly? Time)
{
    private const NumberStyles Digits = NumberStyles.AllowLeadingWhite | NumberStyles.AllowTrailingWhite;

    /// <summary>The time since the start of the year 1.</summary>
    internal long Microseconds =>
        (Date.DayNumber * TimeSpan.MicrosecondsPerDay)
        + (Time.GetValueOrDefault().Ticks / TimeSpan.TicksPerMicrosecond);

    /// <exception cref="SqliteException">The value is only a date.</exception>
    internal TimeOnly RequireTime() =>
        Time ?? throw FunctionCall.Error("expected a date with a time, but found a date");

    /// <summary>Adds a duration. A date without a time advances by whole days, rounded down.</summary>
    /// <exception cref="OverflowException">The result isn't in the years 1 to 9999.</exception>
    internal DjangoTimestamp Add(long microseconds)
    {
        (long days, long rest) = SplitDays(checked(Microseconds + microseconds));
        return days < 0 || days > DateOnly.MaxValue.DayNumber
            ? throw new OverflowException()
            : new DjangoTimestamp(
                DateOnly.FromDayNumber((int)days),
                Time is null ? null : new TimeOnly(rest * TimeSpan.TicksPerMicrosecond)
            );
    }

    /// <summary>Splits a duration into days and a remainder that is never negative.</summary>
    internal static (long Days, long Microseconds) SplitDays(long microseconds)
    {
        (long days, long rest) = Math.DivRem(microseconds, TimeSpan.MicrosecondsPerDay);
        return rest < 0 ? (days - 1, rest + TimeSpan.MicrosecondsPerDay) : (days, rest);
    }

    public override string ToString() => Time is { } time ? $"{Format(Date)} {Format(time)}" : Format(Date);

    internal static string Format(DateOnly date) => date.ToString("O", CultureInfo.InvariantCulture);

    // .NET writes the format "O" several times faster than a custom format.
    internal static string Format(TimeOnly time) =>
        time.ToString("O", CultureInfo.InvariantCulture)[..^UnusedCharacters(time)];

    /// <summary>Parses <c>2026-01-31</c> or <c>2026-01-31 23:59:59.5</c>. Like Django, ignores a UTC offset.</summary>
    /// <returns>Null if the text is malformed.</returns>
    internal static DjangoTimestamp? Parse(ReadOnlySpan<char> text)
    {
        int space = text.IndexOf(' ');
        if (
            !TryReadThree(space < 0 ? text : text[..space], '-', out int year, out int month, out int day)
            || year is < 1 or > 9999
            || month is < 1 or > 12
            || day < 1
            || day > CultureInfo.InvariantCulture.Calendar.GetDaysInMonth(year, month)
        )
        {
            return null;
        }

        var date = new DateOnly(year, month, day);
        if (space < 0)
        {
            return new DjangoTimestamp(date, null);
        }

        ReadOnlySpan<char> rest = text[space..].Trim();
        int offset = rest.IndexOfAny('-', '+');
        return ParseTime(offset < 0 ? rest : rest[..offset]) is { } time ? new DjangoTimestamp(date, time) : null;
    }

    /// <summary>Parses <c>23:59:59</c> with an optional fraction, which is truncated to microseconds.</summary>
    /// <returns>Null if the text is malformed.</returns>
    internal static TimeOnly? ParseTime(ReadOnlySpan<char> text)
    {
        int point = text.IndexOf('.');
        ReadOnlySpan<char> fraction = point < 0 ? [] : text[(point + 1)..];
        Span<char> padded = stackalloc char[6];
        padded.Fill('0');
        fraction[..Math.Min(fraction.Length, padded.Length)].CopyTo(padded);
        return
            TryReadThree(point < 0 ? text : text[..point], ':', out int hour, out int minute, out int second)
            && TryRead(padded, out int microsecond)
            && (hour, minute, second) is (< 24, < 60, < 60)
            ? new TimeOnly(hour, minute, second, microsecond / 1000, microsecond % 1000)
            : null;
    }

    // The format "O" ends with seven decimal places. Python writes six, or none for a whole second.
    private static int UnusedCharacters(TimeOnly time) =>
        time.Ticks % TimeSpan.TicksPerSecond == 0 ? ".0000000".Length : 1;

    private static bool TryReadThree(
        ReadOnlySpan<char> text,
        char separator,
        out int first,
        out int second,
        out int third
    )
    {
        (first, second, third) = (0, 0, 0);
        (int start, int end) = (text.IndexOf(separator), text.LastIndexOf(separator));
        return start < end
            && TryRead(text[..start], out first)
            && TryRead(text[(start + 1)..end], out second)
            && TryRead(text[(end + 1)..], out third);
    }

    private static bool TryRead(ReadOnlySpan<char> text, out int number) =>
        int.TryParse(text, Digits, CultureInfo.InvariantCulture, out number);
}
