using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The kind and the target of a statement in a SQL file.</summary>
/// <param name="Kind">The kind of write.</param>
/// <param name="Table">The case-folded name of the table that is created, filled, indexed or given a trigger.</param>
internal readonly record struct WriteHead(WriteHeadKind Kind, string Table = "")
{
    /// <summary>Whether the statement may change or remove existing rows or objects.</summary>
    internal bool ChangesExisting => Kind is WriteHeadKind.Replace or WriteHeadKind.Other;

    /// <param name="info">The statement's classification.</param>
    /// <param name="text">The statement.</param>
    /// <param name="sql">The statement in UTF-8.</param>
    internal static WriteHead Of(StatementInfo info, string text, ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlCursor(sql);
        tokens.NextStatement();
        tokens.Next();
        return !info.Writes
            ? new(WriteHeadKind.None)
            : info.Keyword switch
            {
                "ANALYZE" => new(WriteHeadKind.None),
                "PRAGMA" => new(WriteHeadKind.SetVersion),
                "CREATE" => ReadCreate(tokens),
                "INSERT" or "REPLACE" => ReadInsert(tokens, info.Keyword == "REPLACE", text),
                _ => new(WriteHeadKind.Other),
            };
    }

    // https://sqlite.org/lang_insert.html
    private static WriteHead ReadInsert(SqlCursor tokens, bool replaces, string text)
    {
        if (tokens.Skip("OR"u8))
        {
            replaces |= tokens.Is("REPLACE"u8);
            tokens.Next();
        }

        tokens.Skip("INTO"u8);
        string table = ReadName(ref tokens);

        // Reading every value of a dump would slow it down, and few statements contain these words.
        bool selects = false;
        if (
            text.Contains("CONFLICT", StringComparison.OrdinalIgnoreCase)
            || text.Contains("SELECT", StringComparison.OrdinalIgnoreCase)
        )
        {
            for (bool isAfterOn = false; tokens.Kind != SqlTokenKind.Semicolon; tokens.Next())
            {
                replaces |= isAfterOn && tokens.Is("CONFLICT"u8);
                selects |= tokens.Is("SELECT"u8);
                isAfterOn = tokens.Is("ON"u8);
            }
        }

        return new(
            replaces ? WriteHeadKind.Replace
                : selects ? WriteHeadKind.InsertSelect
                : WriteHeadKind.PlainInsert,
            table
        );
    }

    private static WriteHead ReadCreate(SqlCursor tokens)
    {
        _ = tokens.Skip("TEMP"u8) || tokens.Skip("TEMPORARY"u8) || tokens.Skip("UNIQUE"u8) || tokens.Skip("VIRTUAL"u8);
        if (tokens.Skip("TABLE"u8) || tokens.Skip("VIEW"u8))
        {
            bool mayExist = tokens.Skip("IF"u8) && tokens.Skip("NOT"u8) && tokens.Skip("EXISTS"u8);
            return new(mayExist ? WriteHeadKind.CreateTableIfMissing : WriteHeadKind.CreateTable, ReadName(ref tokens));
        }

        WriteHeadKind kind = tokens.Is("INDEX"u8) ? WriteHeadKind.CreateIndex : WriteHeadKind.CreateTrigger;
        while (tokens.Next() && !tokens.Skip("ON"u8)) { }

        return new(kind, ReadName(ref tokens));
    }

    // Keeps any schema other than main, so that temp.t doesn't pass for t.
    private static string ReadName(ref SqlCursor tokens)
    {
        string name = tokens.IsName ? NameText.Fold(tokens.Name) : "";
        tokens.Next();
        if (tokens.Skip("."u8) && tokens.IsName)
        {
            name = (name == "main" ? "" : $"{name}.") + NameText.Fold(tokens.Name);
            tokens.Next();
        }

        return name;
    }
}
