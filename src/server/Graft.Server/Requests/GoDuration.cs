using System.Buffers;
using System.Globalization;

namespace Graft.Server;

/// <summary>Parses Go-style durations, which rqlite clients send: <c>1h15m</c>, <c>250ms</c>, <c>1.5s</c>.</summary>
internal static class GoDuration
{
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789.");

    // Small enough that multiplying by a unit can't overflow. Only in nanoseconds could a larger number be a valid
    // duration (of over three years).
    private const decimal NumberMax = 1e17m;

    private static readonly (string Name, decimal Ticks)[] Units =
    [
        ("ns", 0.01m),
        ("us", 10m),
        ("µs", 10m),
        ("μs", 10m),
        ("ms", TimeSpan.TicksPerMillisecond),
        ("s", TimeSpan.TicksPerSecond),
        ("m", TimeSpan.TicksPerMinute),
        ("h", TimeSpan.TicksPerHour),
    ];

    /// <summary>Parses a duration. Never throws.</summary>
    /// <param name="text">An optional sign followed by numbers that each have a unit, or a bare 0.</param>
    /// <param name="duration">The duration, rounded up to 100 ns so that a tiny one doesn't become zero.</param>
    /// <returns>False if the string is invalid or exceeds 292 years, which is also Go's limit.</returns>
    internal static bool TryParse(string text, out TimeSpan duration)
    {
        duration = default;
        ReadOnlySpan<char> rest = text;
        bool isNegative = rest.StartsWith("-", StringComparison.Ordinal);
        if (isNegative || rest.StartsWith("+", StringComparison.Ordinal))
        {
            rest = rest[1..];
        }

        if (rest is "0")
        {
            return true;
        }

        decimal ticks = 0;
        bool isAny = false;
        while (!rest.IsEmpty)
        {
            int length = rest.IndexOfAnyExcept(Digits);
            if (
                length < 1
                || length > 20
                || !decimal.TryParse(
                    rest[..length],
                    NumberStyles.AllowDecimalPoint,
                    CultureInfo.InvariantCulture,
                    out decimal number
                )
                || number > NumberMax
            )
            {
                return false;
            }

            rest = rest[length..];
            if (!TryReadUnit(ref rest, out decimal unit))
            {
                return false;
            }

            ticks += number * unit;
            isAny = true;
            if (ticks > long.MaxValue / 100)
            {
                return false;
            }
        }

        duration = TimeSpan.FromTicks((long)decimal.Ceiling(ticks) * (isNegative ? -1 : 1));
        return isAny;
    }

    // Uses the longest match, so that "ms" isn't read as minutes.
    private static bool TryReadUnit(ref ReadOnlySpan<char> rest, out decimal ticks)
    {
        ticks = 0;
        int longest = 0;
        foreach ((string name, decimal value) in Units)
        {
            if (name.Length > longest && rest.StartsWith(name, StringComparison.Ordinal))
            {
                (longest, ticks) = (name.Length, value);
            }
        }

        rest = rest[longest..];
        return longest > 0;
    }
}
