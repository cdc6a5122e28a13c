namespace Graft.Sqlite;

/// <summary>
/// Identifies a node's SQL engine behavior: two nodes with the same fingerprint produce the same rows from the same
/// statements (docs/internals/sqlite.md, section 13).
/// </summary>
/// <param name="Value">The first half of a SHA-256, in hexadecimal.</param>
/// <param name="Description">A human-readable description of the version and settings.</param>
internal sealed record Fingerprint(string Value, string Description)
{
    /// <summary>Appears in the description if foreign keys are enforced.</summary>
    internal const string KeysEnforced = "foreign keys enforced";

    /// <summary>Appears in the description if foreign keys aren't enforced.</summary>
    internal const string KeysNotEnforced = "foreign keys not enforced";

    private const int Digits = 32;

    /// <summary>
    /// Whether the engine enforces foreign keys. Parsed from the description, because a node must know this even for
    /// engines that aren't installed locally.
    /// </summary>
    internal bool EnforcesForeignKeys => !Description.Contains(KeysNotEnforced, StringComparison.Ordinal);

    /// <summary>Whether a string is a valid fingerprint value. Values are used in file names and settings.</summary>
    internal static bool IsValue(string text) => text.Length == Digits && text.All(char.IsAsciiHexDigitLower);
}
