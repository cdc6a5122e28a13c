using System.Text.RegularExpressions;

namespace Graft.Server;

/// <summary>
/// A statement that begins or ends a transaction or savepoint (https://sqlite.org/lang_transaction.html).
/// </summary>
/// <param name="Step">The operation.</param>
/// <param name="Name">The savepoint's name, or the offending word of a malformed statement. Otherwise empty.</param>
/// <param name="IsReadOnly">Whether the statement begins a read-only transaction, a libSQL extension to SQLite.</param>
internal readonly partial record struct TransactionStatement(TransactionStep Step, string Name, bool IsReadOnly)
{
    /// <summary>Parses a statement.</summary>
    /// <returns>Null if it isn't a transaction control statement.</returns>
    internal static TransactionStatement? Read(string sql)
    {
        string word = FirstWord.Of(sql).ToString().ToUpperInvariant();
        if (word is not ("BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE"))
        {
            return null;
        }

        string text = FirstWord.From(sql).ToString();
        Match match = Grammar().Match(text);
        if (!match.Success)
        {
            string[] words = text.Split([' ', '\t', '\r', '\n', ';'], StringSplitOptions.RemoveEmptyEntries);
            return new TransactionStatement(TransactionStep.Malformed, words.ElementAtOrDefault(1) ?? words[0], false);
        }

        string name = match.Groups["name"].Value.Trim('"', '\'', '`', '[', ']');
        return new TransactionStatement(
            word switch
            {
                "BEGIN" => TransactionStep.Begin,
                "COMMIT" or "END" => TransactionStep.Commit,
                "SAVEPOINT" => TransactionStep.Savepoint,
                "RELEASE" => TransactionStep.Release,
                _ => name.Length > 0 ? TransactionStep.RollBackTo : TransactionStep.RollBack,
            },
            name,
            match.Groups["readonly"].Success
        );
    }

    // libSQL clients begin a read-only transaction with BEGIN TRANSACTION READONLY.
    [GeneratedRegex(
        """
            ^(
                BEGIN(\s+(DEFERRED|IMMEDIATE|EXCLUSIVE|CONCURRENT|(?<readonly>READONLY)))?
                    (\s+TRANSACTION(\s+(?<readonly>READONLY)|\s+\w+)?)?
                |(COMMIT|END)(\s+TRANSACTION(\s+\w+)?)?
                |ROLLBACK(\s+TRANSACTION(\s+(?!TO\b)\w+)?)?
                    (\s+TO(\s+SAVEPOINT)?\s+(?<name>"[^"]+"|'[^']+'|`[^`]+`|\[[^\]]+\]|\w+))?
                |(SAVEPOINT|RELEASE(\s+SAVEPOINT)?)\s+(?<name>"[^"]+"|'[^']+'|`[^`]+`|\[[^\]]+\]|\w+)
            )(?>[\s;]|--[^\n]*|/\*.*?\*/)*$
            """,
        RegexOptions.IgnoreCase
            | RegexOptions.ExplicitCapture
            | RegexOptions.CultureInvariant
            | RegexOptions.IgnorePatternWhitespace
            | RegexOptions.Singleline,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Grammar();
}
