using System.CommandLine;

namespace Graft.Cli;

/// <summary>Reads a setting whose flag may be repeated, and whose every value is a comma-separated list.</summary>
internal static class ListSetting
{
    /// <summary>Returns the items, and the flag, variable or file that they came from.</summary>
    /// <param name="run">The invocation.</param>
    /// <param name="flag">The flag, which takes precedence.</param>
    /// <param name="setting">The equivalent setting.</param>
    /// <param name="isItem">
    /// For items that can contain a comma, such as paths. A flag's value is split only if every part is an item.
    /// </param>
    internal static (string Source, string[] Items) Read(
        Invocation run,
        Option<string[]> flag,
        Setting setting,
        Predicate<string>? isItem = null
    ) =>
        run.Typed.GetValue(flag) is { Length: > 0 } typed
            ? (
                flag.Name,
                [
                    .. typed.SelectMany(value =>
                        isItem is null || Array.TrueForAll(Split(value), isItem) ? Split(value) : [value]
                    ),
                ]
            )
            : (run.Terminal.SourceOf(setting.Variable), Split(run.Terminal.Variable(setting.Variable) ?? ""));

    internal static string[] Split(string list) =>
        list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
