using System.Text;

namespace Graft.Sqlite;

/// <summary>A place in SQL that changes rows of a table, and may therefore fire triggers.</summary>
/// <param name="Table">The table's case-folded name.</param>
/// <param name="Operation">The kind of change.</param>
/// <param name="Replaces">Whether conflicts are resolved by <c>REPLACE</c>, which deletes rows.</param>
internal readonly record struct TableWrite(string Table, RowOperation Operation, bool Replaces = false)
{
    /// <summary>Finds the writes in a statement, or in the body of a trigger.</summary>
    internal static List<TableWrite> FindAll(ReadOnlySpan<byte> sql)
    {
        var writes = new List<TableWrite>();
        var tokens = new SqlTokens(isExact: true);
        for (; !sql.IsEmpty; sql = sql[tokens.Length..])
        {
            tokens.Read(sql);
            for (int at = 0; at < tokens.Count; at++)
            {
                if (Read(sql, tokens, at, writes.Count > 0 ? writes[^1].Table : "") is { } write)
                {
                    writes.Add(write);
                }
            }
        }

        return writes;
    }

    /// <summary>Returns the operation that a token names; null for any other token.</summary>
    internal static RowOperation? OperationAt(ReadOnlySpan<byte> sql, SqlTokens tokens, int at) =>
        tokens.Is(sql, at, "INSERT"u8) ? RowOperation.Insert
        : tokens.Is(sql, at, "UPDATE"u8) ? RowOperation.Update
        : tokens.Is(sql, at, "DELETE"u8) ? RowOperation.Delete
        : null;

    /// <summary>Returns the case-folded name of the table at a token, without the schema name and quotes.</summary>
    internal static string NameAt(ReadOnlySpan<byte> sql, SqlTokens tokens, int at)
    {
        at += tokens.Is(sql, at + 1, "."u8) ? 2 : 0;
        if (at >= tokens.Count)
        {
            return "";
        }

        string name = NameText.Fold(NameText.Of(SqlTokens.Name(sql, tokens[at])));
        string quote = Encoding.Latin1.GetString(sql.Slice(tokens[at].Start, 1));
        return quote is "\"" or "'" or "`" ? name.Replace(quote + quote, quote, StringComparison.Ordinal) : name;
    }

    // INTO, UPDATE, DELETE and DROP are reserved words. "UPDATE SET" is the second half of an upsert.
    private static TableWrite? Read(ReadOnlySpan<byte> sql, SqlTokens tokens, int at, string lastTable)
    {
        if (tokens.Is(sql, at, "INTO"u8))
        {
            return new(NameAt(sql, tokens, at + 1), RowOperation.Insert, tokens.Is(sql, at - 1, "REPLACE"u8));
        }

        if (tokens.Is(sql, at, "DELETE"u8) && tokens.Is(sql, at + 1, "FROM"u8))
        {
            return new(NameAt(sql, tokens, at + 2), RowOperation.Delete);
        }

        // With foreign keys enforced, DROP TABLE may delete the rows first.
        if (tokens.Is(sql, at, "DROP"u8) && tokens.Is(sql, at + 1, "TABLE"u8))
        {
            return new(NameAt(sql, tokens, at + (tokens.Is(sql, at + 3, "EXISTS"u8) ? 4 : 2)), RowOperation.Delete);
        }

        if (!tokens.Is(sql, at, "UPDATE"u8))
        {
            return null;
        }

        bool hasConflictClause = tokens.Is(sql, at + 1, "OR"u8);
        return tokens.Is(sql, at + 1, "SET"u8)
            ? new(lastTable, RowOperation.Update)
            : new(
                NameAt(sql, tokens, at + (hasConflictClause ? 3 : 1)),
                RowOperation.Update,
                hasConflictClause && tokens.Is(sql, at + 2, "REPLACE"u8)
            );
    }
}
