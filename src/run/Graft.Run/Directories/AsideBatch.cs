using System.Globalization;

namespace Graft.Run;

/// <summary>A directory in <see cref="AsideFolder"/>, such as <c>20260131T1205Z-2-unconfirmed</c>.</summary>
/// <param name="Minute">The minute in which the directory was created, in UTC.</param>
/// <param name="Number">Orders the directories of one minute, starting at 1.</param>
/// <param name="IsUnconfirmed">Whether an interrupted run left the files, as opposed to an outside change.</param>
internal readonly record struct AsideBatch(DateTime Minute, int Number, bool IsUnconfirmed)
{
    internal const string UnconfirmedSuffix = "-unconfirmed";

    private const string MinuteFormat = "yyyyMMdd'T'HHmm'Z'";

    internal string Name =>
        Minute.ToString(MinuteFormat, CultureInfo.InvariantCulture)
        + (Number > 1 ? $"-{Number}" : "")
        + (IsUnconfirmed ? UnconfirmedSuffix : "");

    internal AsideBatch Next => this with { Number = Number + 1 };

    /// <summary>Returns the first directory of a time's minute.</summary>
    internal static AsideBatch At(DateTimeOffset time, bool isUnconfirmed) =>
        new(new DateTime(time.UtcTicks - (time.UtcTicks % TimeSpan.TicksPerMinute)), 1, isUnconfirmed);

    /// <summary>Returns null unless Graft would give a directory this name.</summary>
    internal static AsideBatch? Parse(string name)
    {
        string[] parts = name.Split('-');
        int number = parts is [_, var text, ..] && int.TryParse(text, CultureInfo.InvariantCulture, out int n) ? n : 1;
        return
            DateTime.TryParseExact(
                parts[0],
                MinuteFormat,
                CultureInfo.InvariantCulture,
                DateTimeStyles.AdjustToUniversal,
                out DateTime minute
            )
            && new AsideBatch(minute, number, name.EndsWith(UnconfirmedSuffix, StringComparison.Ordinal)) is var batch
            && batch.Name == name
            ? batch
            : null;
    }
}
