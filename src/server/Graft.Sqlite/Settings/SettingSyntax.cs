using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The text form of a setting's values, in <c>graft configuration set</c> and in backups.</summary>
/// <param name="Kind">The kind of value.</param>
/// <param name="Expected">The valid values, for error messages.</param>
/// <param name="TryParse">
/// Parses a text, given the current value's text if that is known. Returns null unless the text matches
/// <paramref name="Expected"/>, or throws a <see cref="FormatException"/> with a more specific reason.
/// </param>
internal sealed record SettingSyntax(SettingKind Kind, string Expected, Func<string, string?, object?> TryParse)
{
    internal const string Off = "off";

    private const string On = "on";

    private static readonly (string Unit, long Seconds)[] Ages = [("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1)];

    /// <summary>A <see cref="bool"/>.</summary>
    internal static SettingSyntax Switch { get; } =
        new(SettingKind.Switch, "on or off", static (text, _) => text is On or Off ? text == On : null);

    /// <summary>A <see cref="long"/> number of bytes; zero for no limit.</summary>
    internal static SettingSyntax Size { get; } =
        new(SettingKind.Size, "a size such as 500MiB, or off", static (text, _) =>
            text is "0" or Off or "none" ? 0L : ByteSizes.Parse(text)
        );

    /// <summary>A <see cref="SqlTimeZone"/>.</summary>
    internal static SettingSyntax TimeZone { get; } =
        new(SettingKind.Text, "a time zone such as Europe/Berlin", static (text, _) => FindTimeZone(text));

    /// <summary>An <see cref="ExtensionList"/>.</summary>
    internal static SettingSyntax Extensions { get; } =
        new(SettingKind.Text, ExtensionList.Syntax, static (text, _) => ExtensionList.TryParse(text));

    /// <summary>A <see cref="ChangeRetention"/>, or false. An omitted limit keeps its current value.</summary>
    internal static SettingSyntax Retention { get; } =
        new(SettingKind.Retention, "on, off, or limits such as 24h,1GiB", TryParseRetention);

    /// <summary>A <see cref="TimeSpan"/> in the range of a setting.</summary>
    internal static SettingSyntax DurationOf(ClusterSetting setting) =>
        new(SettingKind.Duration, setting.Range, (text, _) => text is "0" or Off ? TimeSpan.Zero
            : Durations.TryParse(text, out TimeSpan value) && setting.Accepts(value) ? value
            : null);

    /// <summary>Formats a value of any syntax, so that <see cref="TryParse"/> accepts the result.</summary>
    internal static string Format(object value) =>
        value switch
        {
            bool isOn => isOn ? On : Off,
            long bytes => bytes > 0 ? ByteSizes.Format(bytes) : Off,
            TimeSpan duration => ClusterSetting.Format(duration),
            ChangeRetention retention => FormatRetention(retention),
            _ => $"{value}",
        };

    private static SqlTimeZone FindTimeZone(string text)
    {
        try
        {
            return SqlTimeZone.Find(text);
        }
        catch (ArgumentException unknown)
        {
            throw new FormatException(unknown.Message, unknown);
        }
    }

    private static string FormatRetention(ChangeRetention retention)
    {
        long seconds = (long)retention.Age.TotalSeconds;
        (string Unit, long Seconds) age = seconds == 86_400 ? Ages[1] : Ages.First(each => seconds % each.Seconds == 0);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{seconds / age.Seconds}{age.Unit},{ByteSizes.Format(retention.Bytes)}"
        );
    }

    private static object? TryParseRetention(string text, string? currentText)
    {
        ChangeRetention current =
            (currentText is null ? null : TryParseRetention(currentText, null)) as ChangeRetention
            ?? ChangeRetention.Default;
        if (text is On or Off)
        {
            return text == On ? current : false;
        }

        (TimeSpan? age, long? bytes) = (null, null);
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (age is null && Durations.TryParse(part, out TimeSpan length))
            {
                age = TimeSpan.FromSeconds((long)length.TotalSeconds);
            }
            else if (bytes is null && ByteSizes.Parse(part) is { } size)
            {
                bytes = size;
            }
            else
            {
                return null;
            }
        }

        var retention = new ChangeRetention(age ?? current.Age, bytes ?? current.Bytes);
        return retention.Validate() is { } error ? throw new FormatException(error) : retention;
    }
}
