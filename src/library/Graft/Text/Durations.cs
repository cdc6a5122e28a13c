using System.Globalization;

namespace Graft;

/// <summary>Parses and formats durations such as 500ms, 5s, 1.5m and 2h.</summary>
internal static class Durations
{
    private static readonly (string Unit, TimeSpan Length)[] Units =
    [
        ("ms", TimeSpan.FromMilliseconds(1)),
        ("s", TimeSpan.FromSeconds(1)),
        ("m", TimeSpan.FromMinutes(1)),
        ("h", TimeSpan.FromHours(1)),
        ("d", TimeSpan.FromDays(1)),
    ];

    internal static bool TryParse(string text, out TimeSpan length)
    {
        foreach ((string unit, TimeSpan unitLength) in Units)
        {
            if (
                text.EndsWith(unit, StringComparison.Ordinal)
                && double.TryParse(
                    text.AsSpan(0, text.Length - unit.Length),
                    NumberStyles.AllowDecimalPoint,
                    CultureInfo.InvariantCulture,
                    out double count
                )
                && count * unitLength.TotalDays < 10_000
            )
            {
                length = count * unitLength;
                return true;
            }
        }

        length = default;
        return false;
    }

    internal static string Format(TimeSpan length) =>
        length switch
        {
            { TotalSeconds: < 1 } => Show(length.TotalMilliseconds, "ms"),
            { TotalSeconds: < 60 } => Show(length.TotalSeconds, "s"),
            { TotalMinutes: < 60 } => Show(length.TotalMinutes, "min"),
            { TotalHours: < 24 } => Show(length.TotalHours, "h"),
            _ => Show(length.TotalDays, "d"),
        };

    /// <summary>Formats an age coarsely, such as 50 s, 3 h or 9 d.</summary>
    internal static string Roughly(TimeSpan length)
    {
        TimeSpan unit = length switch
        {
            { TotalMinutes: < 2 } => TimeSpan.FromSeconds(1),
            { TotalHours: < 2 } => TimeSpan.FromMinutes(1),
            { TotalDays: < 2 } => TimeSpan.FromHours(1),
            _ => TimeSpan.FromDays(1),
        };
        return Show(
            Math.Floor(length / unit),
            unit.TotalSeconds switch
            {
                1 => "s",
                60 => "min",
                3600 => "h",
                _ => "d",
            }
        );
    }

    private static string Show(double count, string unit) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:0.##} {unit}");
}
