using System.Text;

namespace Graft.Sqlite;

/// <summary>Finds the calls of <see cref="CounterFunctions"/> in a request.</summary>
internal static class CounterCalls
{
    /// <summary>Returns the first call that depends on one of the given counters of earlier requests.</summary>
    internal static (int Item, string Call)? FindUse(
        IReadOnlyList<ConnectionStatement> statements,
        CounterFunctions counters
    )
    {
        for (int item = 0; item < statements.Count && counters != CounterFunctions.None; item++)
        {
            if (Find(statements[item], counters) is { } call)
            {
                return (item, call);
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

    private static string? Find(ConnectionStatement statement, CounterFunctions counters)
    {
        string text = statement.Statement.Sql;
        if (
            !text.Contains("changes", StringComparison.OrdinalIgnoreCase)
            && !text.Contains("last_insert_rowid", StringComparison.OrdinalIgnoreCase)
        )
        {
            return null;
        }

        // A schema stores its SQL and evaluates a call on every use. The exception is CREATE TABLE … AS.
        bool isStored = statement.Info.Keyword is "CREATE" or "ALTER";
        bool isTable = false;
        byte[] sql = Encoding.UTF8.GetBytes(text);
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
            if ((function & counters) != CounterFunctions.None && end.Next() && end.Skip("("u8) && end.Is(")"u8))
            {
                return Encoding.UTF8.GetString(sql.AsSpan(tokens.Start..end.End));
            }
        }

        return null;
    }
}
