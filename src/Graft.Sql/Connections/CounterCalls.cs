using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Finds the calls of <see cref="CounterFunctions"/> in a request, and replaces them with their values for nodes that
/// ignore a <see cref="ConnectionState"/>: those of older releases, and those under statement replication.
/// </summary>
internal sealed class CounterCalls
{
    private readonly List<(string Call, string Value)> _replaced = [];

    /// <summary>Returns the first call that depends on one of the given counters of earlier requests.</summary>
    internal static (int Item, string Call)? FindUse(
        IReadOnlyList<ConnectionStatement> statements,
        CounterFunctions counters
    )
    {
        for (int item = 0; item < statements.Count && counters != CounterFunctions.None; item++)
        {
            foreach ((CounterFunctions function, Range range) in Find(statements[item], out byte[] sql))
            {
                if (counters.HasFlag(function))
                {
                    return (item, Encoding.UTF8.GetString(sql.AsSpan(range)));
                }
            }

            counters &= ~SetBy(statements[item].Info);
        }

        return null;
    }

    /// <summary>Returns the counters that a statement overwrites.</summary>
    internal static CounterFunctions SetBy(StatementInfo statement) =>
        statement.InsertsRows ? CounterFunctions.LastRowId | CounterFunctions.Changes
        : statement.ChangesRows ? CounterFunctions.Changes
        : CounterFunctions.None;

    /// <summary>Whether <c>last_insert_rowid()</c> may change while a statement runs.</summary>
    internal static bool InsertsSeveralRows(ConnectionStatement statement)
    {
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(statement.Statement.Sql));
        while (statement.Info.InsertsRows && tokens.Next())
        {
            if (tokens.Depth == 0 && (tokens.Is("SELECT"u8) || (tokens.Skip(","u8) && tokens.Is("("u8))))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the statements with the values of the calls that the node can't evaluate.</summary>
    /// <param name="statements">The statements of a request.</param>
    /// <param name="state">The connection's state before the request.</param>
    /// <param name="totalOffset">The number of changes that the node's <c>total_changes()</c> lacks.</param>
    internal SqlStatement[] Replace(
        IReadOnlyList<ConnectionStatement> statements,
        ConnectionState state,
        long totalOffset
    )
    {
        var result = new SqlStatement[statements.Count];
        CounterFunctions needed = totalOffset == 0 ? ~CounterFunctions.TotalChanges : CounterFunctions.All;
        foreach ((int item, ConnectionStatement statement) in statements.Index())
        {
            StringBuilder? text = null;
            bool? isVolatile = null;
            Index copied = 0;
            List<(CounterFunctions, Range)> calls = Find(statement, out byte[] sql);
            foreach ((CounterFunctions function, Range range) in calls)
            {
                if (
                    !needed.HasFlag(function)
                    || (function == CounterFunctions.LastRowId && (isVolatile ??= InsertsSeveralRows(statement)))
                )
                {
                    continue;
                }

                (long number, string addend) = function switch
                {
                    CounterFunctions.LastRowId => (state.LastRowId, "0"),
                    CounterFunctions.Changes => (state.Changes, "0"),
                    _ => (totalOffset, "total_changes()"),
                };

                // The comment identifies the call in a column name. ORDER BY would read a bare number as a column.
                string value = string.Create(CultureInfo.InvariantCulture, $"({number}/*{_replaced.Count}*/+{addend})");
                _replaced.Add((Encoding.UTF8.GetString(sql.AsSpan(range)), value));
                (text ??= new StringBuilder())
                    .Append(Encoding.UTF8.GetString(sql.AsSpan(copied..range.Start)))
                    .Append(value);
                copied = range.End;
            }

            text?.Append(Encoding.UTF8.GetString(sql.AsSpan(copied)));
            result[item] = text is null ? statement.Statement : statement.Statement with { Sql = text.ToString() };
            needed &= ~SetBy(statement.Info);
        }

        return result;
    }

    /// <summary>Restores the calls in column names, because SQLite names a column after its expression.</summary>
    internal SqlResponse RestoreNames(SqlResponse response) =>
        _replaced.Count == 0
            ? response
            : response.Map(chunk => chunk with { Results = [.. chunk.Results.Select(RestoreNames)] });

    private static List<(CounterFunctions, Range)> Find(ConnectionStatement statement, out byte[] sql)
    {
        string text = statement.Statement.Sql;
        bool mayCall =
            text.Contains("changes", StringComparison.OrdinalIgnoreCase)
            || text.Contains("last_insert_rowid", StringComparison.OrdinalIgnoreCase);
        sql = mayCall ? Encoding.UTF8.GetBytes(text) : [];

        // A schema stores its SQL and evaluates a call on every use. The exception is CREATE TABLE … AS.
        bool isStored = statement.Info.Keyword is "CREATE" or "ALTER";
        bool isTable = false;
        var calls = new List<(CounterFunctions, Range)>();
        var tokens = new SqlCursor(sql);
        while (tokens.Next())
        {
            isTable |= tokens.Is("TABLE"u8);
            isStored &= !(isTable && tokens.Depth == 0 && tokens.Is("AS"u8));
            CounterFunctions function =
                isStored ? CounterFunctions.None
                : tokens.Is("last_insert_rowid"u8) ? CounterFunctions.LastRowId
                : tokens.Is("changes"u8) ? CounterFunctions.Changes
                : tokens.Is("total_changes"u8) ? CounterFunctions.TotalChanges
                : CounterFunctions.None;
            SqlCursor end = tokens;
            if (function != CounterFunctions.None && end.Next() && end.Skip("("u8) && end.Is(")"u8))
            {
                calls.Add((function, tokens.Start..end.End));
            }
        }

        return calls;
    }

    private SqlResult RestoreNames(SqlResult result)
    {
        if (
            result is not SqlRows rows
            || !rows.Columns.Any(static column => column.Name.Contains("*/+", StringComparison.Ordinal))
        )
        {
            return result;
        }

        SqlColumn[] columns = [.. rows.Columns.Select(column => column with { Name = RestoreName(column.Name) })];
        SqlValue[] values = [.. Enumerable.Range(0, rows.Count).SelectMany(row => rows[row].ToArray())];
        return new SqlRows(rows.Item, columns, values, rows.RowsAffected, rows.LastRowId);
    }

    private string RestoreName(string name) =>
        _replaced.Aggregate(name, static (text, each) => text.Replace(each.Value, each.Call, StringComparison.Ordinal));
}
