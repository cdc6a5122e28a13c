using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The functions of <see cref="DjangoFunctions"/> that extract and truncate dates and times.</summary>
/// <remarks>As in Django, a value that isn't a date or a time yields NULL.</remarks>
internal static class DjangoDates
{
    internal static void Extract(FunctionCall call)
    {
        if (Read(call, 1) is not { Date: var date } value)
        {
            return;
        }

        string? lookup = call.Word(0);
        long part = lookup switch
        {
            "year" => date.Year,
            "iso_year" => ISOWeek.GetYear(date),
            "quarter" => (date.Month + 2) / 3,
            "month" => date.Month,
            "week" => ISOWeek.GetWeekOfYear(date),
            "day" => date.Day,
            "week_day" => (int)date.DayOfWeek + 1,
            "iso_week_day" => DaysSinceMonday(date) + 1,
            _ => PartOf(value.RequireTime(), lookup),
        };
        call.Return(part);
    }

    internal static void ExtractFromTime(FunctionCall call)
    {
        if (DjangoTimestamp.ParseTime(call.Word(1)) is { } time)
        {
            call.Return(PartOf(time, call.Word(0)));
        }
    }

    internal static void Truncate(FunctionCall call)
    {
        if (Read(call, 1) is { } value)
        {
            string? lookup = call.Word(0);
            DjangoTimestamp start = lookup is "hour" or "minute" or "second"
                ? value with
                {
                    Time = StartOf(value.RequireTime(), lookup),
                }
                : new DjangoTimestamp(StartOf(value.Date, lookup), TimeOnly.MinValue);
            call.Return(start.ToString());
        }
    }

    internal static void TruncateToDate(FunctionCall call)
    {
        if (Read(call, 1) is { } value)
        {
            call.Return(DjangoTimestamp.Format(StartOf(value.Date, call.Word(0))));
        }
    }

    internal static void TruncateToTime(FunctionCall call)
    {
        if ((Read(call, 1)?.RequireTime() ?? DjangoTimestamp.ParseTime(call.Word(1))) is { } time)
        {
            call.Return(DjangoTimestamp.Format(StartOf(time, call.Word(0))));
        }
    }

    internal static void CastToDate(FunctionCall call)
    {
        if (Read(call, 0) is { } value)
        {
            call.Return(DjangoTimestamp.Format(value.Date));
        }
    }

    internal static void CastToTime(FunctionCall call)
    {
        if (Read(call, 0) is { } value)
        {
            call.Return(DjangoTimestamp.Format(value.RequireTime()));
        }
    }

    // The arguments after the value, if there are any, are the requested time zone and that of the stored value.
    private static DjangoTimestamp? Read(FunctionCall call, int index)
    {
        DjangoTimestamp? value = DjangoTimestamp.Parse(call.Word(index));
        return value is { } stored && call.Count > index + 1
            ? DjangoTimeZones.Convert(stored, from: call.Word(index + 2), to: call.Word(index + 1))
            : value;
    }

    private static long PartOf(TimeOnly time, string? lookup) =>
        lookup switch
        {
            "hour" => time.Hour,
            "minute" => time.Minute,
            "second" => time.Second,
            "microsecond" => (time.Millisecond * 1000) + time.Microsecond,
            _ => throw Unsupported(lookup),
        };

    private static DateOnly StartOf(DateOnly date, string? lookup) =>
        lookup switch
        {
            "year" => new DateOnly(date.Year, 1, 1),
            "quarter" => new DateOnly(date.Year, date.Month - ((date.Month - 1) % 3), 1),
            "month" => new DateOnly(date.Year, date.Month, 1),
            "week" => date.AddDays(-DaysSinceMonday(date)),
            "day" => date,
            _ => throw Unsupported(lookup),
        };

    private static TimeOnly StartOf(TimeOnly time, string? lookup) =>
        lookup switch
        {
            "hour" => new TimeOnly(time.Hour, 0),
            "minute" => new TimeOnly(time.Hour, time.Minute),
            "second" => new TimeOnly(time.Hour, time.Minute, time.Second),
            _ => throw Unsupported(lookup),
        };

    // The first day of the year 1 is a Monday.
    private static int DaysSinceMonday(DateOnly date) => date.DayNumber % 7;

    private static SqliteException Unsupported(string? lookup) =>
        FunctionCall.Error($"unsupported lookup type '{lookup}'");
}
