using System.Globalization;
using System.Text.RegularExpressions;
using Graft.Consensus;

namespace Graft;

/// <summary>Replaces the group IDs of named databases in a message with the databases' names, for display.</summary>
internal static partial class DatabaseIdText
{
    /// <summary>Replaces each ID for which the function returns a name, except in paths and command options.</summary>
    internal static string Replace(string text, Func<GroupId, string?> findName) =>
        Id()
            .Replace(text, match =>
                findName(new GroupId(ulong.Parse(match.Groups["id"].ValueSpan, CultureInfo.InvariantCulture)))
                    is { } name
                    ? $"database {name}"
                    : match.Value
            );

    // Only the IDs of named databases are this long.
    [GeneratedRegex(
        @"(?<![-/\\]|--group )\b(?:group |database )?g(?<id>[0-9]{16})\b(?![-/\\])",
        RegexOptions.None,
        matchTimeoutMilliseconds: -1
    )]
    private static partial Regex Id();
}
