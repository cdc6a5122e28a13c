using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Parses a POSIX time zone rule, as used in the TZ environment variable: <c>CET-1CEST,M3.5.0,M10.5.0/3</c>
/// (https://pubs.opengroup.org/onlinepubs/9799919799/basedefs/V1_chap08.html#tag_08_03). Transition hours may range
/// from −167 to 167, as in RFC 8536, section 3.3.1.
/// </summary>
internal ref struct PosixTimeZone
{
    private const int Hour = 3600;
    private const int Day = 24 * Hour;
    private const int FirstYear = 1969;
    private const int LastYear = 2038;
    private const int DefaultTime = 2 * Hour;

    private readonly string _text;
    private int _at;

    private PosixTimeZone(string text) => _text = text;

    /// <summary>Parses a rule.</summary>
    /// <exception cref="ArgumentException">The rule is malformed. The message gives the position.</exception>
    internal static SqlTimeZone Read(string text) => new PosixTimeZone(text).Read();

    private SqlTimeZone Read()
    {
        ReadName();
        int standard = -ReadTime(24, "the offset in hours west of UTC, such as -1 for Berlin");
        if (_at == _text.Length)
        {
            return SqlTimeZone.Of(_text, standard, []);
        }

        ReadName();
        int summer =
            _at < _text.Length && _text[_at] != ','
                ? -ReadTime(24, "the daylight saving time offset in hours west of UTC")
                : standard + Hour;
        Expect(',', "the start of daylight saving time, such as ,M3.5.0 for the last Sunday of March");
        (Func<int, long> Date, int Time) begin = ReadDate();
        Expect(',', "the end of daylight saving time, such as ,M10.5.0/3 for the last Sunday of October at 03:00");
        (Func<int, long> Date, int Time) end = ReadDate();
        if (_at < _text.Length)
        {
            throw Unexpected("the end of the rule");
        }

        // Each transition is specified in the local time that applies before the transition. A daylight saving time
        // that ends and restarts at the same instant applies all year, so the start is listed last and wins.
        var changes = Enumerable
            .Range(FirstYear, LastYear - FirstYear + 1)
            .SelectMany(year =>
                new[]
                {
                    (Since: end.Date(year) + end.Time - summer, Offset: standard),
                    (Since: begin.Date(year) + begin.Time - standard, Offset: summer),
                }
            )
            .OrderBy(static change => change.Since)
            .ToList();
        int first = changes.FindLastIndex(static change => change.Since <= 0);
        return SqlTimeZone.Of(
            _text,
            changes[first].Offset,
            changes.Skip(first + 1).GroupBy(static change => change.Since).Select(static same => same.Last())
        );
    }

    private void ReadName()
    {
        int start = _at;
        bool isQuoted = _at < _text.Length && _text[_at] == '<';
        _at += isQuoted ? 1 : 0;
        int first = _at;
        while (
            _at < _text.Length
            && (
                char.IsAsciiLetter(_text[_at])
                || (isQuoted && (char.IsAsciiDigit(_text[_at]) || _text[_at] is '+' or '-'))
            )
        )
        {
            _at++;
        }

        int length = _at - first;
        if (length < 3 || (isQuoted && (_at == _text.Length || _text[_at++] != '>')))
        {
            _at = start;
            throw Unexpected("an abbreviation of at least three letters, such as CET, or <+03>");
        }
    }

    // [+-]hh[:mm[:ss]]
    private int ReadTime(int hoursMax, string expected)
    {
        int start = _at;
        int sign = 1;
        if (_at < _text.Length && _text[_at] is '+' or '-')
        {
            sign = _text[_at++] == '-' ? -1 : 1;
        }

        int time = 0;
        for (int unit = Hour; unit > 0; unit /= 60)
        {
            int number = ReadNumber();
            if (number < 0 || number > (unit == Hour ? hoursMax : 59))
            {
                _at = start;
                throw Unexpected(expected);
            }

            time += number * unit;
            if (unit == 1 || _at == _text.Length || _text[_at] != ':')
            {
                break;
            }

            _at++;
        }

        return sign * time;
    }

    // Returns a function from a year to the start of the transition day in Unix seconds, and the time of day.
    private (Func<int, long> Date, int Time) ReadDate()
    {
        int start = _at;
        char kind = _at < _text.Length ? _text[_at] : ' ';
        _at += kind is 'M' or 'J' ? 1 : 0;
        int first = ReadNumber();
        Func<int, long>? date = null;
        if (
            kind == 'M'
            && first is >= 1 and <= 12
            && TrySkip('.')
            && ReadNumber() is >= 1 and <= 5 and var week
            && TrySkip('.')
            && ReadNumber() is >= 0 and <= 6 and var weekday
        )
        {
            date = year => DayOf(year, first, week, weekday);
        }
        else if (kind == 'J' && first is >= 1 and <= 365)
        {
            // February 29 isn't counted.
            date = year =>
                SecondOf(year, 1, 1) + ((long)Day * (first - (DaysIn(year, 2) == 29 && first >= 60 ? 0 : 1)));
        }
        else if (char.IsAsciiDigit(kind) && first is >= 0 and <= 365)
        {
            date = year => SecondOf(year, 1, 1) + ((long)Day * first);
        }

        if (date is null)
        {
            _at = start;
            throw Unexpected("a date, such as M3.5.0 for the last Sunday of March");
        }

        return (date, TrySkip('/') ? ReadTime(167, "a time of day, such as /3") : DefaultTime);
    }

    // Week 5 means the last such weekday of the month, even if that is the fourth.
    private static long DayOf(int year, int month, int week, int weekday)
    {
        int first = 1 + ((weekday - (int)new DateOnly(year, month, 1).DayOfWeek + 7) % 7);
        int day = first + (7 * (week - 1));
        return SecondOf(year, month, day > DaysIn(year, month) ? day - 7 : day);
    }

    private static int DaysIn(int year, int month)
    {
        var first = new DateOnly(year, month, 1);
        return first.AddMonths(1).DayNumber - first.DayNumber;
    }

    private static long SecondOf(int year, int month, int day) =>
        new DateTimeOffset(year, month, day, 0, 0, 0, TimeSpan.Zero).ToUnixTimeSeconds();

    // Reads at most three digits. Returns −1 if there are none.
    private int ReadNumber()
    {
        int start = _at;
        while (_at < _text.Length && char.IsAsciiDigit(_text[_at]) && _at - start < 3)
        {
            _at++;
        }

        return _at == start
            ? -1
            : int.Parse(_text.AsSpan(start, _at - start), NumberStyles.None, CultureInfo.InvariantCulture);
    }

    private bool TrySkip(char letter)
    {
        bool isThere = _at < _text.Length && _text[_at] == letter;
        _at += isThere ? 1 : 0;
        return isThere;
    }

    private void Expect(char letter, string expected)
    {
        if (!TrySkip(letter))
        {
            throw Unexpected(expected);
        }
    }

    private readonly ArgumentException Unexpected(string expected)
    {
        string found = _at == _text.Length ? "the end of the rule" : $"'{_text[_at..]}'";
        return new ArgumentException(
            $"invalid time zone rule '{_text}': expected {expected}, found {found}",
            paramName: null
        );
    }
}
