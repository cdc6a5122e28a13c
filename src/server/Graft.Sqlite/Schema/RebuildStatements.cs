namespace Graft.Sqlite;

/// <summary>Recognizes the statements of a table rebuild by their first tokens, before they are compiled.</summary>
internal static class RebuildStatements
{
    /// <summary>Whether the first statement of a text is <c>DROP TABLE</c>.</summary>
    internal static bool IsDropTable(ReadOnlySpan<byte> sql) =>
        OwnNames.Is(TakeFirst(ref sql), "DROP"u8) && OwnNames.Is(Take(ref sql), "TABLE"u8);

    /// <summary>Whether the first statement of a text is any <c>CREATE</c> statement.</summary>
    internal static bool IsCreate(ReadOnlySpan<byte> sql) => OwnNames.Is(TakeFirst(ref sql), "CREATE"u8);

    /// <summary>Whether the first statement of a text is <c>CREATE TABLE</c>.</summary>
    internal static bool IsCreateTable(ReadOnlySpan<byte> sql) =>
        OwnNames.Is(TakeFirst(ref sql), "CREATE"u8) && OwnNames.Is(Take(ref sql), "TABLE"u8);

    /// <summary>Whether the first statement of a text is <c>ALTER TABLE</c>.</summary>
    internal static bool IsAlterTable(ReadOnlySpan<byte> sql) =>
        OwnNames.Is(TakeFirst(ref sql), "ALTER"u8) && OwnNames.Is(Take(ref sql), "TABLE"u8);

    /// <summary>Whether the first statement of a text is <c>ALTER TABLE … RENAME TO</c>.</summary>
    internal static bool IsRenameTable(ReadOnlySpan<byte> sql)
    {
        if (!OwnNames.Is(TakeFirst(ref sql), "ALTER"u8) || !OwnNames.Is(Take(ref sql), "TABLE"u8))
        {
            return false;
        }

        // Skip the table name, which may be qualified with a schema name.
        ReadOnlySpan<byte> next;
        do
        {
            Take(ref sql);
            next = Take(ref sql);
        } while (next.SequenceEqual("."u8));
        return OwnNames.Is(next, "RENAME"u8) && OwnNames.Is(Take(ref sql), "TO"u8);
    }

    // SQLite skips empty statements and compiles the one that follows them.
    private static ReadOnlySpan<byte> TakeFirst(scoped ref ReadOnlySpan<byte> sql)
    {
        ReadOnlySpan<byte> token;
        do
        {
            token = Take(ref sql);
        } while (token.SequenceEqual(";"u8));
        return token;
    }

    // Removes the next token from the text. The result is empty at the end of the text.
    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> sql)
    {
        while (!sql.IsEmpty)
        {
            ReadOnlySpan<byte> token = sql[..SqlTokenReader.EndOf(sql, 0, out SqlTokenKind kind)];
            sql = sql[token.Length..];
            if (kind != SqlTokenKind.Blank)
            {
                return token;
            }
        }

        return [];
    }
}
