using System.Text.RegularExpressions;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Tracks the pragmas that an application sets once per connection. In Graft a pragma applies to one request or
/// transaction, so they are prepended to the connection's writes and transactions.
/// </summary>
internal sealed partial class ConnectionPragmas
{
    private const string ForeignKeys = "foreign_keys";
    private const string WritableSchema = "writable_schema";

    // The tracked pragmas and their default values.
    private static readonly Dictionary<string, bool> Defaults = new(StringComparer.OrdinalIgnoreCase)
    {
        [ForeignKeys] = true,
        [WritableSchema] = false,
        ["legacy_alter_table"] = false,
        ["defer_foreign_keys"] = false,
    };

    private readonly SortedDictionary<string, bool> _set = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether all pragmas have their default values.</summary>
    internal bool AreDefault => _set.Count == 0;

    /// <summary>The statements to prepend to a request.</summary>
    internal IReadOnlyList<SqlStatement> Statements =>
        [.. _set.Select(static each => new SqlStatement($"PRAGMA {each.Key}={(each.Value ? "ON" : "OFF")}"))];

    /// <summary>
    /// Whether consecutive statements must take effect together. A migration that switches foreign keys off drops and
    /// recreates a table, and in between other rows have dangling references.
    /// </summary>
    internal bool JoinsStatements => _set.ContainsKey(ForeignKeys) || _set.ContainsKey(WritableSchema);

    /// <summary>Whether foreign keys are switched off.</summary>
    internal bool AreForeignKeysOff => _set.ContainsKey(ForeignKeys);

    /// <summary>
    /// The statements to prepend to a new transaction, which receives the foreign key setting separately.
    /// </summary>
    internal IReadOnlyList<SqlStatement> WithinTransaction =>
        [.. Statements.Where(static each => !each.Sql.Contains($" {ForeignKeys}=", StringComparison.Ordinal))];

    /// <summary>Whether a statement sets one of the tracked pragmas.</summary>
    internal static bool IsSet(string sql) => Read(sql) is var (_, value) && value.Length > 0;

    /// <summary>
    /// Handles a pragma inside a transaction. SQLite ignores <c>PRAGMA foreign_keys=…</c> there, and other pragmas are
    /// left to the transaction.
    /// </summary>
    /// <returns>The result that SQLite would return, or null if the transaction must run the statement.</returns>
    internal SqlResult? TryHandleInTransaction(string sql) =>
        Read(sql) is not (ForeignKeys, var value) ? null
        : value.Length > 0 ? new SqlChange(0, 0, 0)
        : ValueOf(ForeignKeys);

    /// <summary>Stores a pragma's new value or returns the current value.</summary>
    /// <param name="sql">The SQL text of one statement.</param>
    /// <param name="enforcesKeys">Whether the cluster enforces foreign keys.</param>
    /// <returns>The result that SQLite would return, or null if the database must run the statement.</returns>
    internal SqlResult? TryHandle(string sql, bool enforcesKeys)
    {
        if (Read(sql) is not var (name, value))
        {
            return null;
        }

        if (value.Length == 0)
        {
            return ValueOf(name);
        }

        bool wanted = value.ToUpperInvariant() is not ("OFF" or "0" or "NO" or "FALSE");
        if (name == ForeignKeys && !enforcesKeys)
        {
            // ORMs send ON when they connect, and give up after an error. Reading the pragma still returns 0.
            return new SqlChange(0, 0, 0);
        }

        if (wanted == Defaults[name])
        {
            _set.Remove(name);
        }
        else
        {
            _set[name] = wanted;
        }

        return new SqlChange(0, 0, 0);
    }

    /// <summary>Resets deferred foreign keys at the end of a transaction, including an implicit one.</summary>
    internal void EndTransaction() => _set.Remove("defer_foreign_keys");

    private SqlRows? ValueOf(string name) =>
        _set.TryGetValue(name, out bool isOn)
            ? new SqlRows(0, [new SqlColumn(name, "", "")], new[] { SqlValue.FromInteger(isOn ? 1 : 0) }, 0, 0)
            : null;

    private static (string Name, string Value)? Read(string sql)
    {
        if (!FirstWord.Of(sql).Equals("PRAGMA", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        Match match = Pragma().Match(FirstWord.From(sql).ToString());
        string name = match.Groups["name"].Value.ToLowerInvariant();
        return match.Success && Defaults.ContainsKey(name) ? (name, match.Groups["value"].Value) : null;
    }

    [GeneratedRegex(
        """
            ^PRAGMA\s+(main\s*\.\s*)?["`\[]?(?<name>\w+)["`\]]?\s*
            ([=(]\s*['"]?(?<value>\w+)['"]?\s*\)?)?(?>[\s;]|--[^\n]*)*$
            """,
        RegexOptions.IgnorePatternWhitespace
            | RegexOptions.IgnoreCase
            | RegexOptions.ExplicitCapture
            | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Pragma();
}
