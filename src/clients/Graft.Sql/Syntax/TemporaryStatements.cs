namespace Graft.Sqlite;

/// <summary>Recognizes the statements that create or write temporary objects by their first tokens.</summary>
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

    /// <summary>Whether the first statement of a text begins with <c>CREATE</c> or <c>DROP</c>.</summary>
    internal static bool CreatesOrDrops(ReadOnlySpan<byte> sql)
    {
        ReadOnlySpan<byte> keyword = Take(ref sql);
        return OwnNames.Is(keyword, "CREATE"u8) || OwnNames.Is(keyword, "DROP"u8);
    }

    /// <summary>
    /// Returns the case-folded name of the object that a statement writes, alters or drops, or of the table that gets
    /// an index or a trigger. A missing part of the name is empty.
    /// </summary>
    internal static (string Schema, string Name) TargetOf(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlCursor(sql);
        tokens.NextStatement();
        if (tokens.Skip("CREATE"u8))
        {
            if (!tokens.Is("UNIQUE"u8) && !tokens.Is("INDEX"u8) && !tokens.Is("TRIGGER"u8))
            {
                return ("", "");
            }

            while (!tokens.Is("ON"u8) && tokens.Next()) { }
        }
        else if (
            !tokens.Is("ANALYZE"u8)
            && !tokens.Is("REINDEX"u8)
            && !tokens.Skip("DROP"u8)
            && !tokens.Skip("ALTER"u8)
        )
        {
            while (
                !(tokens.Depth == 0 && (tokens.Is("INTO"u8) || tokens.Is("UPDATE"u8) || tokens.Skip("DELETE"u8)))
                && tokens.Next()
            ) { }
        }

        // The name follows the current keyword, and IF EXISTS or a clause such as OR IGNORE.
        if (tokens.Next() && (tokens.Skip("IF"u8) || tokens.Skip("OR"u8)))
        {
            tokens.Next();
        }

        string first = FoldedName(tokens);
        return tokens.Next() && tokens.Skip("."u8) ? (first, FoldedName(tokens)) : ("", first);

        static string FoldedName(SqlCursor tokens) => tokens.IsName ? NameText.Fold(tokens.Name) : "";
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
