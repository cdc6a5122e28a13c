using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// A virtual table in the form used by dumps from SQLite's shell: <c>INSERT INTO
/// sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','t','t',0,'CREATE VIRTUAL TABLE t …')</c>, followed by
/// its shadow tables and their rows (<c>dump_callback</c> in shell.c).
/// </summary>
/// <param name="Name">The table's name.</param>
/// <param name="Sql">The SQL that creates the table.</param>
/// <param name="Length">The length of the INSERT statement in bytes.</param>
internal sealed record VirtualTableRow(byte[] Name, byte[] Sql, int Length)
{
    private const int ConfigureDefensive = 1010;
    private const int ConfigureWritableSchema = 1011;

    // Null marks a variable token. The third token is the table.
    private static readonly string?[] Words =
    [
        "INSERT",
        "INTO",
        null,
        "(",
        "type",
        ",",
        "name",
        ",",
        "tbl_name",
        ",",
        "rootpage",
        ",",
        "sql",
        ")",
        "VALUES",
        "(",
        "'table'",
        ",",
        null,
        ",",
        null,
        ",",
        "0",
        ",",
        null,
        ")",
    ];

    /// <summary>
    /// Whether the SQL creates a table with exactly this name, and has the form that SQLite stores in the schema.
    /// </summary>
    /// <remarks>
    /// SQLite reports the whole database as malformed if a schema row starts differently or qualifies the table with a
    /// database name (<c>sqlite3InitCallback</c> in prepare.c, <c>sqlite3TwoPartName</c> in build.c). A row whose name
    /// differs only in case would outlive its table.
    /// </remarks>
    internal bool MatchesDefinition
    {
        get
        {
            var tokens = new SqlTokens();
            tokens.Read(Sql);
            return OwnNames.BeginsWith(Sql, "CREATE VIRTUAL TABLE "u8)
                && tokens.Is(Sql, 4, "USING"u8)
                && Unquoted(Sql, tokens[3]).AsSpan().SequenceEqual(Name);
        }
    }

    /// <summary>Parses the first statement of an SQL text.</summary>
    /// <returns>Null if the statement does not have this form.</returns>
    internal static VirtualTableRow? Read(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens();
        tokens.Read(sql);
        if (tokens.Count != Words.Length || !OwnNames.IsSchema(SqlTokens.Name(sql, tokens[2])))
        {
            return null;
        }

        for (int i = 0; i < Words.Length; i++)
        {
            if (Words[i] is { } word && !tokens.Is(sql, i, Encoding.ASCII.GetBytes(word)))
            {
                return null;
            }
        }

        byte[] name = Unquoted(sql, tokens[18]);
        return sql[tokens[24].Start] == (byte)'\'' && Unquoted(sql, tokens[20]).AsSpan().SequenceEqual(name)
            ? new VirtualTableRow(name, Unquoted(sql, tokens[24]), tokens.Length)
            : null;
    }

    /// <summary>Inserts the row. SQLite sees the table after the next schema reload.</summary>
    /// <returns>False if an object with this name already exists.</returns>
    internal unsafe bool TryAdd(WriterSession session)
    {
        SqliteConnection connection = session.Connection;
        SqliteLibrary library = connection.Library;
        using (SqliteStatement find = connection.Prepare("SELECT 1 FROM sqlite_master WHERE name=?1 COLLATE NOCASE"))
        {
            find.BindText(1, Name);
            if (find.StepOrThrow())
            {
                return false;
            }
        }

        long last = library.LastInsertRowId(connection.Handle);
        library.Configure(connection.Handle, ConfigureDefensive, 0);
        library.Configure(connection.Handle, ConfigureWritableSchema, 1);
        try
        {
            using SqliteStatement add = connection.Prepare(
                "INSERT INTO sqlite_master(type, name, tbl_name, rootpage, sql) VALUES ('table', ?1, ?1, 0, ?2)"
            );
            add.BindText(1, Name);
            add.BindText(2, Sql);
            add.Run();
        }
        finally
        {
            library.Configure(connection.Handle, ConfigureWritableSchema, 0);
            library.Configure(connection.Handle, ConfigureDefensive, 1);
        }

        // Bump the schema version so that other connections reload the schema.
        connection.Execute("CREATE VIEW _graft_new AS SELECT 1; DROP VIEW _graft_new");
        library.SetLastInsertRowId(connection.Handle, last);
        return true;
    }

    /// <summary>
    /// Whether this is an FTS4 index with automerge enabled. The setting is stored in the row with id 2 of its
    /// <c>_stat</c> table.
    /// </summary>
    internal bool HasAutomerge(SqliteConnection connection)
    {
        if (!Modules.ShadowsOf(Encoding.UTF8.GetString(Sql)).Contains("stat", StringComparer.Ordinal))
        {
            return false;
        }

        // The _stat table may be missing, as in an FTS3 index.
        string stat = TableShape.Quoted($"{NameText.Of(Name)}_stat");
        byte[] sql = NameText.Bytes($"SELECT 1 FROM {stat} WHERE id=2 AND value<>0");
        connection.TryPrepare(sql, keep: false, out SqliteStatement? find, out _);
        using (find)
        {
            return find?.StepOrThrow() == true;
        }
    }

    // An embedded quote is escaped by doubling.
    private static byte[] Unquoted(ReadOnlySpan<byte> sql, in SqlToken token)
    {
        string quote = sql[token.Start] is (byte)'\'' or (byte)'"' or (byte)'`'
            ? ((char)sql[token.Start]).ToString()
            : "";
        string name = Encoding.Latin1.GetString(SqlTokens.Name(sql, token));
        return Encoding.Latin1.GetBytes(
            quote.Length == 0 ? name : name.Replace(quote + quote, quote, StringComparison.Ordinal)
        );
    }
}
