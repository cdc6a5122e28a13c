using System.Text.RegularExpressions;

namespace Graft.Swarm;

/// <summary>
/// Unfixed product bugs that generated inputs have found. A script that hits one stops without failing. Remove the
/// entry when you fix the bug.
/// </summary>
internal static class KnownFaults
{
    private static readonly (string Message, string Sql, string Why)[] All = [];

    /// <summary>Returns the explanation of a known bug, or null if the failure is new.</summary>
    /// <param name="message">The failure message.</param>
    /// <param name="input">The input that caused the failure.</param>
    internal static string? Find(string message, string input) =>
        Array.Find(All, one => Has(message, one.Message) && Has(input, one.Sql)).Why;

    private static bool Has(string text, string pattern) =>
        Regex.IsMatch(text, pattern, RegexOptions.CultureInvariant, Timeout.InfiniteTimeSpan);
}
