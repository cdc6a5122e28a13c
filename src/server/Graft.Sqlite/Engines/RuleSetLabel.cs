using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The name of a rule set in messages and in the description of an engine.</summary>
internal static class RuleSetLabel
{
    private const string Prefix = "SQL rules ";

    /// <summary>Returns the display name of a set.</summary>
    internal static string Of(int number) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number}");

    /// <summary>
    /// Parses the rule set number from an engine's description, even if this build does not know that set.
    /// </summary>
    internal static int NumberIn(string description)
    {
        int label = description.IndexOf(Prefix, StringComparison.Ordinal);
        ReadOnlySpan<char> digits = label < 0 ? "" : description.AsSpan(label + Prefix.Length);
        int end = digits.IndexOfAnyExceptInRange('0', '9');
        return int.TryParse(
            end < 0 ? digits : digits[..end],
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out int number
        )
            ? number
            : RuleSets.First.Number;
    }
}
