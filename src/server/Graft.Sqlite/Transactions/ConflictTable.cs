using System.Globalization;
using System.Text.RegularExpressions;

namespace Graft.Sqlite;

/// <summary>Determines the table in which a transaction had a conflict, to help users avoid conflicts.</summary>
internal static partial class ConflictTable
{
    private const string Unknown = "unknown";

    /// <summary>Returns the name of the table.</summary>
    /// <param name="message">The conflict message, from <see cref="SqlErrors"/>.</param>
    /// <param name="calls">The first SQL text of each call in the transaction.</param>
    /// <returns>"unknown" if the table cannot be determined.</returns>
    internal static string Find(string message, IReadOnlyList<string> calls)
    {
        if (Rows().Match(message) is { Success: true, Groups: var rows })
        {
            return rows["table"].Value;
        }

        return
            Call().Match(message) is { Success: true, Groups: var call }
            && int.Parse(call["number"].Value, CultureInfo.InvariantCulture) is var number
            && number <= calls.Count
            && Named().Match(calls[number - 1]) is { Success: true, Groups: var named }
            ? named["table"].Value
            : Unknown;
    }

    [GeneratedRegex(@"inserted rows into (?<table>.+?) with the ids", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Rows();

    [GeneratedRegex(@"call (?<number>\d{1,6}) of", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Call();

    [GeneratedRegex(
        """\b(FROM|INTO|UPDATE)\s+(OR\s+\w+\s+)?(main\s*\.\s*)?["`\[]?(?<table>\w+)""",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        1000
    )]
    private static partial Regex Named();
}
