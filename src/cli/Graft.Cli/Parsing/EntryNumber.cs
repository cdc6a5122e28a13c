using System.Globalization;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>Parses a log index entered by the user.</summary>
internal static class EntryNumber
{
    /// <summary>Parses a log index, with or without thousands separators.</summary>
    /// <param name="text">The value, or null if none was given.</param>
    /// <param name="source">Where the value was specified, for error messages.</param>
    /// <exception cref="FailureException">The value is not a valid index.</exception>
    internal static LogIndex? Read(string? text, string source) =>
        text is null ? null
        : ulong.TryParse(
            text.Replace(",", "", StringComparison.Ordinal),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out ulong index
        )
        && index > 0
            ? new LogIndex(index)
        : throw Failure.Usage($"{source}: expected a log index of 1 or more, found '{text}'");
}
