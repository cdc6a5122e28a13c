using System.Globalization;
using System.Text.RegularExpressions;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Tracks a client connection's values of <c>last_insert_rowid()</c> and <c>changes()</c>. Each request may run on a
/// different SQLite connection, so the initial values are passed along with the request.
/// </summary>
/// <param name="database">The database.</param>
internal sealed partial class ConnectionCounters(ISqlDatabase database)
{
    // Longer SQL texts are assumed to consist of literal values, and aren't searched for calls.
    private const int TextMax = 1 << 20;

    private const string LastRowIdCall = "last_insert_rowid";
    private const string ChangesCall = "changes";
    private const string TotalCall = "total_changes";

    // SQLITE_AUTH.
    private const int Authorization = 23;

    private long _lastRowId;
    private long _changes;
    private bool _areLost;

    /// <summary>The values that the next request starts with.</summary>
    internal ConnectionNumbers Numbers
    {
        get => new(_lastRowId, _changes, _areLost);
        set => (_lastRowId, _changes, _areLost) = value;
    }

    // From SQL rules version 3, the database accepts the initial values as parameters.
    private bool PassesAsParameters => database.Machine is { SqlRulesVersion: >= 3 };

    /// <summary>Prepares the statements of a read-only request.</summary>
    internal IReadOnlyList<SqlStatement> ForReading(IReadOnlyList<SqlStatement> statements)
    {
        SqlStatement[] filled = [.. statements.Select(Fill)];
        return _lastRowId == 0 ? filled : [WithCounterParameters(filled[0]), .. filled.Skip(1)];
    }

    /// <summary>Prepares the statements of a request that may write, or of a transaction's first request.</summary>
    internal IReadOnlyList<SqlStatement> ForWriting(IReadOnlyList<SqlStatement> statements)
    {
        if ((_lastRowId == 0 && _changes == 0) || statements.Count == 0)
        {
            return statements;
        }

        if (PassesAsParameters)
        {
            return [WithCounterParameters(statements[0]), .. statements.Skip(1)];
        }

        // Substitute only up to the first write. For later statements, SQLite has the correct values.
        SqlStatement[] filled = [.. statements];
        for (int at = 0; at < filled.Length && (at == 0 || FirstWord.MayRead(statements[at - 1].Sql)); at++)
        {
            filled[at] = Fill(statements[at]);
        }

        return filled;
    }

    /// <summary>
    /// Prepares the statements of a later request in a transaction, whose SQLite connection tracks the values itself.
    /// </summary>
    internal IReadOnlyList<SqlStatement> Within(IReadOnlyList<SqlStatement> statements) =>
        PassesAsParameters ? statements : ForWriting(statements);

    /// <summary>Returns an error if a statement needs a counter whose value is unknown, otherwise null.</summary>
    internal SqlFailure? Validate(IReadOnlyList<SqlStatement> statements)
    {
        bool hasWritten = false;
        bool hasInserted = false;
        for (int at = 0; at < statements.Count; at++)
        {
            string sql = statements[at].Sql;
            string word = FirstWord.Of(sql).ToString().ToUpperInvariant();
            bool isInsert = word is "INSERT" or "REPLACE";
            string[] called =
                MayCall(sql) && word != "CREATE"
                    ? [.. Calls().Matches(sql).Select(static call => call.Groups["name"].Value.ToLowerInvariant())]
                    : [];
            if (called.Contains(TotalCall, StringComparer.Ordinal))
            {
                return new SqlFailure(
                    at,
                    Authorization,
                    "total_changes() is not supported, because each request may run on a different SQLite "
                        + "connection; add up the results of changes() instead"
                );
            }

            if (_areLost && !hasInserted && called.Length > 0)
            {
                return new SqlFailure(
                    at,
                    Authorization,
                    $"the value of {called[0]}() was lost: the node that held this connection is unreachable or has "
                        + "closed it; use the value from the write's own result"
                );
            }

            // A value substituted into the SQL text would wrongly stay the same for all rows.
            bool mayChange = hasWritten ? !hasInserted : isInsert && SeveralRows().IsMatch(sql);
            if (
                !PassesAsParameters
                && _lastRowId != 0
                && mayChange
                && called.Contains(LastRowIdCall, StringComparer.Ordinal)
            )
            {
                return new SqlFailure(
                    at,
                    Authorization,
                    "last_insert_rowid() is not available in this statement until all nodes are upgraded; "
                        + "pass the rowid that the INSERT returned instead"
                );
            }

            hasWritten |= !FirstWord.MayRead(sql);
            hasInserted |= isInsert;
        }

        return null;
    }

    /// <summary>Updates the counters from a statement's result.</summary>
    /// <param name="result">The statement's result.</param>
    /// <param name="sql">The statement's original SQL text, before any substitution.</param>
    /// <returns>
    /// The result as SQLite would report it. A <see cref="SqlChange"/> gets the connection's last rowid.
    /// </returns>
    internal SqlResult Record(SqlResult result, string sql)
    {
        (long changes, long lastRowId) = result switch
        {
            SqlChange change => (change.RowsAffected, change.LastRowId),
            SqlRows rows => (rows.RowsAffected, rows.LastRowId),
            _ => (0, 0),
        };

        // A query reports rowid zero, but so does an INSERT of a row whose id is zero.
        string word = FirstWord.Of(sql).ToString().ToUpperInvariant();
        bool isZero = PassesAsParameters && changes > 0 && word is "INSERT" or "REPLACE";
        _lastRowId = lastRowId != 0 || isZero ? lastRowId : _lastRowId;
        bool changesRows =
            word is "INSERT" or "UPDATE" or "DELETE" or "REPLACE" || (word == "WITH" && result is SqlChange);
        if (result is not SqlFailure && (changes > 0 || changesRows))
        {
            _changes = changes;
            _areLost &= word is not ("INSERT" or "REPLACE") || changes == 0;
        }

        return result switch
        {
            SqlChange change => change with { LastRowId = _lastRowId },
            SqlRows rows when rows.Columns.Any(HasValue) => WithNames(rows, sql),
            _ => result,
        };
    }

    private static bool MayCall(string sql) =>
        sql.Length < TextMax
        && (
            sql.Contains(ChangesCall, StringComparison.OrdinalIgnoreCase)
            || sql.Contains(LastRowIdCall, StringComparison.OrdinalIgnoreCase)
        );

    // Passes the counters as parameters that no statement references (docs/internals/sqlite.md, D5).
    private SqlStatement WithCounterParameters(SqlStatement first) =>
        first with
        {
            Parameters =
            [
                .. first.Parameters,
                new SqlParameter("graft_last_insert_rowid", SqlValue.FromInteger(_lastRowId)),
                new SqlParameter("graft_changes", SqlValue.FromInteger(_changes)),
            ],
        };

    // Leave CREATE alone: a view or trigger must evaluate the call on every use.
    private SqlStatement Fill(SqlStatement statement) =>
        !MayCall(statement.Sql) || FirstWord.Of(statement.Sql).Equals("CREATE", StringComparison.OrdinalIgnoreCase)
            ? statement
            : statement with
            {
                Sql = Calls().Replace(statement.Sql, ValueOf),
            };

    private static bool HasValue(SqlColumn column) => column.Name.Contains("(00", StringComparison.Ordinal);

    // SQLite names a column after its expression, so restore the call that the client wrote.
    private SqlRows WithNames(SqlRows rows, string sql)
    {
        var columns = new List<SqlColumn>();
        foreach (SqlColumn column in rows.Columns)
        {
            string name = column.Name;
            foreach (Match call in Calls().Matches(sql).Where(static match => match.Groups["name"].Success))
            {
                name = name.Replace(ValueOf(call), call.Value, StringComparison.Ordinal);
            }

            columns.Add(column with { Name = name });
        }

        SqlValue[] values = [.. Enumerable.Range(0, rows.Count).SelectMany(row => rows[row].ToArray())];
        return new SqlRows(rows.Item, columns, values, rows.RowsAffected, rows.LastRowId);
    }

    // Leading zeros distinguish the substituted value from a literal that the client wrote.
    private string ValueOf(Match match)
    {
        long? value = match.Groups["name"].Length switch
        {
            var length when length == ChangesCall.Length => _changes,
            var length when length == LastRowIdCall.Length => _lastRowId,
            _ => null,
        };
        return value is { } known ? string.Create(CultureInfo.InvariantCulture, $"(00{known})") : match.Value;
    }

    // Matches quoted text and comments first, so that calls inside them are skipped.
    [GeneratedRegex(
        """
            '[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?\*/
            |\b(?<name>last_insert_rowid|changes|total_changes)\s*\(\s*\)
            """,
        RegexOptions.IgnoreCase
            | RegexOptions.ExplicitCapture
            | RegexOptions.Singleline
            | RegexOptions.IgnorePatternWhitespace
            | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Calls();

    [GeneratedRegex(
        @"\bSELECT\b|\)\s*,\s*\(",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex SeveralRows();
}
