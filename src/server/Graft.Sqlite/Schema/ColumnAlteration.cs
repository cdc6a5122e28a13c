namespace Graft.Sqlite;

/// <summary>
/// libSQL's <c>ALTER TABLE t ALTER COLUMN a TO a definition</c>, which replaces the whole definition of a column
/// ("Altering columns" in libSQL's doc/libsql_extensions.md).
/// </summary>
/// <param name="Schema">The schema that qualifies the table; null if there is none.</param>
/// <param name="Table">The table's name.</param>
/// <param name="Column">The column's name.</param>
/// <param name="Definition">The new definition, beginning with the column's name.</param>
/// <param name="Length">The length of the statement in bytes.</param>
internal sealed record ColumnAlteration(string? Schema, string Table, string Column, byte[] Definition, int Length)
{
    private static readonly string[] TableConstraints = ["constraint", "primary", "unique", "check", "foreign"];

    /// <summary>The reason why the statement is invalid regardless of the schema; null if there is none.</summary>
    internal string? Error { get; private init; }

    /// <summary>Parses the first statement of a text.</summary>
    /// <returns>Null for any other statement, including SQLite's own <c>ALTER COLUMN a SET NOT NULL</c>.</returns>
    internal static ColumnAlteration? Read(ReadOnlySpan<byte> sql)
    {
        if (!RebuildStatements.IsAlterTable(sql))
        {
            return null;
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        int table = tokens.Is(sql, 3, "."u8) ? 4 : 2;
        int column = table + 3;
        if (
            !tokens.Is(sql, table + 1, "ALTER"u8)
            || !tokens.Is(sql, table + 2, "COLUMN"u8)
            || !tokens.Is(sql, column + 1, "TO"u8)
            || column + 2 >= tokens.Count
        )
        {
            return null;
        }

        int first = column + 2;
        string name = NameAt(sql, tokens, column);
        return new ColumnAlteration(
            table == 2 ? null : NameAt(sql, tokens, 2),
            NameAt(sql, tokens, table),
            name,
            sql[tokens[first].Start..EndOf(tokens[tokens.Count - 1])].ToArray(),
            tokens.Length
        )
        {
            Error =
                NameText.Fold(NameAt(sql, tokens, first)) != NameText.Fold(name) ? SqlErrors.AlterColumnRenames
                : EndOfElement(tokens, first) is var end && end < tokens.Count
                    ? SqliteMessages.SyntaxError(NameText.Of(sql.Slice(tokens[end].Start, tokens[end].Length)))
                : null,
        };
    }

    /// <summary>Returns a table's SQL with the new definition; null if the table has no such column.</summary>
    /// <param name="table">The SQL as stored in the schema.</param>
    internal byte[]? ApplyTo(ReadOnlySpan<byte> table)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(table);
        int at = 0;
        while (at < tokens.Count && tokens[at].Kind != SqlTokenKind.Open)
        {
            at++;
        }

        // The columns precede the table's constraints (https://sqlite.org/lang_createtable.html).
        while (at + 1 < tokens.Count && tokens[at].Kind is SqlTokenKind.Open or SqlTokenKind.Comma)
        {
            int first = at + 1;
            string name = NameText.Fold(NameAt(table, tokens, first));
            if (tokens[first].Kind == SqlTokenKind.Word && TableConstraints.Contains(name, StringComparer.Ordinal))
            {
                break;
            }

            at = EndOfElement(tokens, first);
            if (name == NameText.Fold(Column))
            {
                return [.. table[..tokens[first].Start], .. Definition, .. table[EndOf(tokens[at - 1])..]];
            }
        }

        return null;
    }

    // Returns the index of the first token that can't belong to the column definition that starts at the given token.
    private static int EndOfElement(SqlTokens tokens, int at)
    {
        while (
            at < tokens.Count
            && tokens[at].Kind is not (SqlTokenKind.Comma or SqlTokenKind.Close or SqlTokenKind.Illegal)
            && tokens[at] is not { Kind: SqlTokenKind.Open, Partner: < 0 }
        )
        {
            at = Math.Max(at, tokens[at].Partner) + 1;
        }

        return at;
    }

    private static string NameAt(ReadOnlySpan<byte> sql, SqlTokens tokens, int at) =>
        NameText.Of(SqlTokenReader.NameOf(sql.Slice(tokens[at].Start, tokens[at].Length)));

    private static int EndOf(in SqlToken token) => token.Start + token.Length;
}
