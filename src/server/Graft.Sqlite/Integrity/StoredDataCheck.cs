namespace Graft.Sqlite;

/// <summary>Runs SQLite's quick check without evaluating any expression that a user wrote.</summary>
/// <remarks>
/// <c>quick_check</c> computes virtual generated columns, and makes each full-text index read its content, which may be
/// a view (<c>PragTyp_INTEGRITY_CHECK</c> in pragma.c). Either can take any amount of time and memory. The check
/// therefore sees a schema without both, in a transaction that is never committed. All B-trees remain in that schema,
/// including the indexes' shadow tables.
/// </remarks>
internal static class StoredDataCheck
{
    /// <summary>Returns the first problem found; null if there is none.</summary>
    /// <param name="connection">The database, with no open transaction. The file is not modified.</param>
    /// <exception cref="SqliteException">The check could not be run.</exception>
    internal static string? Verdict(SqliteConnection connection)
    {
        List<(long Row, byte[]? Sql)> edits = FindEdits(connection);
        return edits.Count == 0
            ? IntegrityCheck.Verdict(connection).Fault
            : connection.WithSecond(second => CheckEdited(second, edits));
    }

    // Returns the rows of the schema table to change. A row without SQL is to be deleted.
    private static List<(long Row, byte[]? Sql)> FindEdits(SqliteConnection connection)
    {
        List<(long, byte[]?)> edits = [];
        var tokens = new SqlTokens(isExact: true);
        using SqliteStatement tables = connection.Prepare(
            "SELECT rowid, rootpage, sql FROM sqlite_master WHERE type='table'"
        );
        while (tables.StepOrThrow())
        {
            ReadOnlySpan<byte> sql = tables.Bytes(2);
            if (tables.Integer(1) == 0 && SqlText.Contains(sql, "FTS"u8))
            {
                edits.Add((tables.Integer(0), null));
            }
            else if (tables.Integer(1) != 0 && WithoutExpressions(sql, tokens) is { } edited)
            {
                edits.Add((tables.Integer(0), edited));
            }
        }

        return edits;
    }

    // In a table's definition, AS is followed by a parenthesis only in a generated column.
    private static byte[]? WithoutExpressions(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        tokens.Read(sql);
        List<byte> edited = [];
        int copied = 0;
        for (int at = 1; at < tokens.Count; at++)
        {
            if (tokens.Is(sql, at - 1, "AS"u8) && tokens[at].Partner > at)
            {
                edited.AddRange(sql[copied..tokens[at].Start]);
                edited.AddRange("(NULL"u8);
                at = tokens[at].Partner;
                copied = tokens[at].Start;
            }
        }

        return copied == 0 ? null : [.. edited, .. sql[copied..]];
    }

    // Closing the connection discards the changes, which never leave its cache.
    private static string? CheckEdited(SqliteConnection connection, List<(long Row, byte[]? Sql)> edits)
    {
        connection.Execute("PRAGMA cell_size_check=ON; PRAGMA cache_spill=OFF");
        if (connection.Scalar("PRAGMA journal_mode") != "wal")
        {
            connection.Execute("PRAGMA journal_mode=MEMORY");
        }

        connection.Execute("BEGIN; PRAGMA writable_schema=ON");
        foreach ((long row, byte[]? sql) in edits)
        {
            using SqliteStatement edit = connection.Prepare(
                sql is null
                    ? "DELETE FROM sqlite_master WHERE rowid=?1"
                    : "UPDATE sqlite_master SET sql=?2 WHERE rowid=?1"
            );
            edit.BindInteger(1, row);
            if (sql is not null)
            {
                edit.BindText(2, sql);
            }

            edit.Run();
        }

        connection.Execute("PRAGMA writable_schema=RESET");
        return IntegrityCheck.Verdict(connection).Fault;
    }
}
