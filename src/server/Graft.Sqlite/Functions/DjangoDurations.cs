using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The date arithmetic of <see cref="DjangoFunctions"/>. Django stores a duration in microseconds.</summary>
internal static class DjangoDurations
{
    internal static void SubtractTimes(FunctionCall call)
    {
        if (!call.HasNull)
        {
            call.Return((Read(0).Ticks - Read(1).Ticks) / TimeSpan.TicksPerMicrosecond);
        }

        TimeOnly Read(int index) =>
            DjangoTimestamp.ParseTime(call.Word(index)) ?? throw FunctionCall.Error("expected a time such as 23:59:59");
    }

    internal static void SubtractTimestamps(FunctionCall call)
    {
        if (!call.HasNull)
        {
            call.Return(Subtract(Read(0), Read(1)));
        }

        DjangoTimestamp Read(int index) =>
            DjangoTimestamp.Parse(call.Word(index)) ?? throw FunctionCall.Error("expected a date such as 2026-01-31");
    }

    /// <summary>Applies the operator in the first argument to the other two.</summary>
    internal static void Combine(FunctionCall call)
    {
        switch (call.HasNull ? null : call.Word(0)?.Trim())
        {
            case null:
                break;
            case "+":
                Add(call, sign: 1);
                break;
            case "-":
                Add(call, sign: -1);
                break;
            case "*" when call.IsInteger(1) && call.IsInteger(2):
                call.Return(checked(call.Integer(1) * call.Integer(2)));
                break;
            case "*":
                call.Return(call.Number(1) * call.Number(2));
                break;
            case "/":
                call.Return(
                    call.Number(2) != 0 ? call.Number(1) / call.Number(2) : throw FunctionCall.Error("division by zero")
                );
                break;
            default:
                throw FunctionCall.Error("expected the operator +, -, * or /");
        }
    }

    // An operand is a duration or a timestamp. Any other value yields NULL.
    private static void Add(FunctionCall call, int sign)
    {
        DjangoTimestamp? left = DjangoTimestamp.Parse(call.Word(1));
        DjangoTimestamp? right = DjangoTimestamp.Parse(call.Word(2));
        if ((left is null && !call.IsInteger(1)) || (right is null && !call.IsInteger(2)))
        {
            return;
        }

        string result = (left, right) switch
        {
            (null, null) => Format(checked(call.Integer(1) + (sign * call.Integer(2)))),
            ({ } start, null) => Shift(start, call.Integer(2), sign),
            (null, { } start) when sign > 0 => Shift(start, call.Integer(1), sign),
            ({ } end, { } start) when sign < 0 => Format(Subtract(end, start)),
            _ => throw FunctionCall.Error("can't add two dates, or subtract a date from a duration"),
        };
        call.Return(result);
    }

    // For a date, Python rounds the duration down to days before it applies the sign.
    private static string Shift(DjangoTimestamp start, long duration, int sign)
    {
        long ignored = start.Time is null ? DjangoTimestamp.SplitDays(duration).Microseconds : 0;
        return start.Add(checked(sign * (duration - ignored))).ToString();
    }

    private static long Subtract(DjangoTimestamp end, DjangoTimestamp start) =>
        end.Time.HasValue == start.Time.HasValue
            ? end.Microseconds - start.Microseconds
            : throw FunctionCall.Error("either both dates must have a time, or neither");

    // The format of Python's timedelta, such as "-1 day, 2:03:04.000005".
    private static string Format(long duration)
    {
        (long days, long rest) = DjangoTimestamp.SplitDays(duration);
        string time = DjangoTimestamp.Format(new TimeOnly(rest * TimeSpan.TicksPerMicrosecond));
        time = time[0] == '0' ? time[1..] : time;
        string unit = days is 1 or -1 ? "day" : "days";
        return days == 0 ? time : string.Create(CultureInfo.InvariantCulture, $"{days} {unit}, {time}");
    }
}
