namespace Graft.Sqlite;

/// <summary>Recognizes the statements that create temporary objects by their first tokens.</summary>
internal static class TemporaryStatements
{
    /// <summary>
    /// Returns the case-folded name of the temporary table, view or trigger that the first statement of a text creates;
    /// null if the statement creates none.
    /// </summary>
    internal static string? CreatedName(ReadOnlySpan<byte> sql)
    {
        if (!OwnNames.Is(Take(ref sql), "CREATE"u8))
        {
            return null;
        }

        ReadOnlySpan<byte> type = Take(ref sql);
        bool isTemporary = OwnNames.Is(type, "TEMP"u8) || OwnNames.Is(type, "TEMPORARY"u8);
        type = isTemporary ? Take(ref sql) : type;
        if (!OwnNames.Is(type, "TABLE"u8) && !OwnNames.Is(type, "VIEW"u8) && !OwnNames.Is(type, "TRIGGER"u8))
        {
            return null;
        }

        ReadOnlySpan<byte> name = Take(ref sql);
        ReadOnlySpan<byte> next = Take(ref sql);
        if (OwnNames.Is(name, "IF"u8) && OwnNames.Is(next, "NOT"u8))
        {
            Take(ref sql);
            name = Take(ref sql);
            next = Take(ref sql);
        }

        if (next.SequenceEqual("."u8))
        {
            isTemporary = OwnNames.Is(SqlTokenReader.NameOf(name), "temp"u8);
            name = Take(ref sql);
        }

        return isTemporary ? NameText.Fold(NameText.Of(SqlTokenReader.NameOf(name))) : null;
    }

    // Removes the next token from the text. The result is empty at the end of the text.
    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> sql)
    {
        while (!sql.IsEmpty)
        {
            ReadOnlySpan<byte> token = sql[..SqlTokenReader.EndOf(sql, 0, out SqlTokenKind kind)];
            sql = sql[token.Length..];
            if (kind is not (SqlTokenKind.Blank or SqlTokenKind.Semicolon))
            {
                return token;
            }
        }

        return [];
    }
}
