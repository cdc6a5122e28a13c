using System.Buffers;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Presents the schema to clients without Graft's internal tables, which tools would otherwise list, compare with a
/// model, or try to drop.
/// </summary>
/// <remarks>
/// <para>
/// A statement that names the schema table is given a common table expression of the same name that filters out the
/// internal tables. SQLite resolves an unqualified name to a common table expression first, so any <c>main.</c>
/// qualifier is removed. The target of a write never resolves to a common table expression, so the rest of the
/// statement keeps its meaning.
/// </para>
/// <para>
/// Names inside a view resolve against the view's database. So a view that reads the schema table is also turned into a
/// common table expression in any statement that names the view.
/// </para>
/// <para>
/// A common table expression has no rowid. If the SQL text refers to a rowid, <see cref="SchemaTable"/> replaces the
/// schema table.
/// </para>
/// </remarks>
internal static class VisibleSchema
{
    private const string Schema =
        "SELECT type, name, tbl_name, rootpage, sql FROM main.sqlite_master WHERE substr(tbl_name, 1, 7)<>'_graft_'";

    private static readonly (string Name, string Sql)[] Tables =
    [
        ("sqlite_master", Schema),
        ("sqlite_schema", Schema),
        ("pragma_table_list", "SELECT * FROM main.pragma_table_list WHERE substr(name, 1, 7)<>'_graft_'"),
    ];

    // Keywords that start a statement which reads tables or may contain a query.
    private static readonly HashSet<string> Verbs = new(StringComparer.OrdinalIgnoreCase)
    {
        "SELECT",
        "WITH",
        "VALUES",
        "INSERT",
        "REPLACE",
        "UPDATE",
        "DELETE",
    };

    // Keywords that can follow a table in FROM and are not an alias.
    private static readonly HashSet<string> AfterTable = new(StringComparer.OrdinalIgnoreCase)
    {
        "CROSS",
        "EXCEPT",
        "FULL",
        "GROUP",
        "HAVING",
        "INDEXED",
        "INNER",
        "INTERSECT",
        "JOIN",
        "LEFT",
        "LIMIT",
        "NATURAL",
        "NOT",
        "ON",
        "ORDER",
        "OUTER",
        "RETURNING",
        "RIGHT",
        "SET",
        "UNION",
        "USING",
        "WHERE",
        "WINDOW",
    };

    /// <summary>Whether the SQL text may list tables.</summary>
    internal static bool IsNamedIn(ReadOnlySpan<byte> sql) =>
        OwnNames.IsSchemaIn(sql) || SqlText.Contains(sql, "pragma_table_list"u8);

    /// <summary>Rewrites a client's statement to hide the internal tables.</summary>
    /// <param name="sql">A single statement that SQLite has accepted.</param>
    /// <param name="names">The current schema.</param>
    /// <param name="rules">The rule set.</param>
    /// <param name="mayReadAll">
    /// Whether the account may read everything. If not, <see cref="SchemaTable"/> is not substituted in the client's
    /// own SQL: if SQLite and <see cref="SqlTokens"/> tokenized that SQL differently, the substitute could stand for a
    /// table that was never authorized.
    /// </param>
    /// <returns>
    /// The statement to run instead; null if the original cannot expose internal tables, or cannot be rewritten.
    /// </returns>
    internal static byte[]? Rewrite(ReadOnlySpan<byte> sql, SchemaNames names, SqlRules rules, bool mayReadAll)
    {
        bool isNamed = IsNamedIn(sql);
        if (!isNamed && names.ViewsOfSchema.Count == 0)
        {
            return null;
        }

        SqlTokens tokens = Tokenize(ref sql, rules);
        int first = FirstOfSelect(sql, tokens);
        List<VisibleView> views = first < 0 ? [] : ViewsIn(sql, names);
        if (first < 0 || (!isNamed && views.Count == 0) || CallsTableMain(sql, tokens))
        {
            return null;
        }

        HashSet<string> cteNames = CteNames(sql, tokens);
        VisibleView[] shown =
        [
            .. views.Where(view => !cteNames.Contains(view.Folded) && !cteNames.Any(view.Words.Has)),
        ];
        var hidden = new HashSet<string>(shown.Select(static view => view.Folded), StringComparer.Ordinal);
        foreach ((string name, _) in Tables)
        {
            _ = !cteNames.Contains(name) && !IsCalled(sql, tokens, name) && hidden.Add(name);
        }

        bool isWith = tokens.Is(sql, first, "WITH"u8);
        int lastKeyword = tokens.Is(sql, first + 1, "RECURSIVE"u8) ? first + 1 : first;
        int start = isWith ? EndOf(tokens[lastKeyword]) : tokens[first].Start;
        var text = new ArrayBufferWriter<byte>(sql.Length + 1024);
        text.Write(sql[..start]);
        text.Write(isWith ? " "u8 : "WITH "u8);
        string separator = "";
        foreach ((string name, string body) in Tables.Where(table => hidden.Contains(table.Name)))
        {
            text.Write(Encoding.UTF8.GetBytes($"{separator}{name} AS ({body})"));
            separator = ", ";
        }

        foreach (VisibleView view in shown)
        {
            text.Write(Encoding.UTF8.GetBytes($"{separator}{TableShape.Quoted(view.Name)}"));
            ReadOnlySpan<byte> definition = view.Sql;
            SqlTokens parts = Tokenize(ref definition, rules);
            text.Write(view.Sql.AsSpan(EndOf(parts[VisibleView.NameAt])..view.Select));
            text.Write("("u8);
            Write(text, definition, parts, view.Select, hidden, mayUseTable: true);

            // The view's SQL may end with a comment, hence the newline.
            text.Write("\n)"u8);
            separator = ", ";
        }

        if (separator.Length == 0)
        {
            return null;
        }

        text.Write(isWith ? ","u8 : " "u8);
        Write(text, sql, tokens, start, hidden, mayReadAll);
        return text.WrittenSpan.ToArray();
    }

    // Blanks the parentheses of pragma_table_list(), which a common table expression can't have. Offsets don't change.
    private static SqlTokens Tokenize(ref ReadOnlySpan<byte> sql, SqlRules rules)
    {
        var tokens = new SqlTokens();
        tokens.Read(sql);
        byte[]? copy = null;
        for (int i = 0; rules.HidesTablesFromEmptyCall && i < tokens.Count; i++)
        {
            if (
                tokens.Is(sql, i + 1, "("u8)
                && tokens.Is(sql, i + 2, ")"u8)
                && OwnNames.Is(SqlTokens.Name(sql, tokens[i]), "pragma_table_list"u8)
            )
            {
                copy ??= sql.ToArray();
                copy[tokens[i + 1].Start] = copy[tokens[i + 2].Start] = (byte)' ';
            }
        }

        if (copy is not null)
        {
            sql = copy;
            tokens.Read(sql);
        }

        return tokens;
    }

    // Returns the index of the token before which common table expressions can be inserted; −1 if this kind of
    // statement accepts none.
    private static int FirstOfSelect(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        if (tokens.Count > 0 && Verbs.Contains(Text(sql, tokens[0])))
        {
            return 0;
        }

        // CREATE [TEMP] TABLE name AS SELECT …
        bool makesTable =
            tokens.Is(sql, 0, "CREATE"u8)
            && (tokens.Is(sql, 1, "TABLE"u8) || (tokens.Is(sql, 2, "TABLE"u8) && !tokens.Is(sql, 1, "VIRTUAL"u8)));
        for (int i = 2; makesTable && i < tokens.Count && !tokens.Is(sql, i, "("u8); i++)
        {
            if (tokens.Is(sql, i, "AS"u8))
            {
                return i + 1 < tokens.Count ? i + 1 : -1;
            }
        }

        return -1;
    }

    // Returns the schema-exposing views that the statement names, directly or through other such views.
    private static List<VisibleView> ViewsIn(ReadOnlySpan<byte> sql, SchemaNames names)
    {
        if (names.ViewsOfSchema.Count == 0)
        {
            return [];
        }

        var found = new List<VisibleView>();
        var words = new List<SqlWords> { new(sql) };
        for (int i = 0; i < words.Count; i++)
        {
            foreach (VisibleView view in names.ViewsOfSchema)
            {
                if (!found.Contains(view) && words[i].Has(view.Folded))
                {
                    found.Add(view);
                    words.Add(view.Words);
                }
            }
        }

        return found;
    }

    // The names of the statement's own common table expressions: name AS (…), or name (columns) AS (…).
    private static HashSet<string> CteNames(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        for (int i = 1; i < tokens.Count; i++)
        {
            bool followsKeyword =
                tokens.Is(sql, i - 1, "WITH"u8) || tokens.Is(sql, i - 1, "RECURSIVE"u8) || tokens.Is(sql, i - 1, ","u8);
            int at = tokens.Is(sql, i + 1, "("u8) && tokens[i + 1].Partner > 0 ? tokens[i + 1].Partner + 1 : i + 1;
            bool isQuery =
                tokens.Is(sql, at + 1, "("u8)
                || tokens.Is(sql, at + 1, "MATERIALIZED"u8)
                || tokens.Is(sql, at + 1, "NOT"u8);
            _ =
                followsKeyword
                && isQuery
                && tokens.Is(sql, at, "AS"u8)
                && names.Add(NameText.Fold(Text(sql, tokens[i])));
        }

        return names;
    }

    // Whether pragma_table_list is called with arguments. The call then describes a single table, and can't be replaced
    // because a common table expression accepts no arguments.
    private static bool IsCalled(ReadOnlySpan<byte> sql, SqlTokens tokens, string name)
    {
        for (int i = 0; i + 1 < tokens.Count && !OwnNames.IsSchema(Encoding.UTF8.GetBytes(name)); i++)
        {
            if (tokens.Is(sql, i + 1, "("u8) && Ascii.EqualsIgnoreCase(SqlTokens.Name(sql, tokens[i]), name))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether the SQL uses main as a table name or alias, as in <c>FROM orders AS main</c>. Then <c>main.</c> does not
    /// refer to the database.
    /// </summary>
    internal static bool CallsTableMain(ReadOnlySpan<byte> sql, SqlTokens tokens)
    {
        for (int i = 0; i < tokens.Count; i++)
        {
            // A single-quoted token is a string literal unless it appears where a name is expected.
            bool isText =
                sql[tokens[i].Start] == (byte)'\'' && (i == 0 || !SqlLexer.IsOfWord(sql[tokens[i - 1].Start]));
            if (!isText && OwnNames.Is(SqlTokens.Name(sql, tokens[i]), "main"u8) && !tokens.Is(sql, i + 1, "."u8))
            {
                return true;
            }
        }

        return false;
    }

    // Copies the SQL from the given offset, removing the database qualifier from names that are now common table
    // expressions.
    private static void Write(
        ArrayBufferWriter<byte> text,
        ReadOnlySpan<byte> sql,
        SqlTokens tokens,
        int start,
        HashSet<string> hidden,
        bool mayUseTable
    )
    {
        var words = new SqlWords(sql);
        bool hasRowId = mayUseTable && (words.Has("rowid") || words.Has("oid") || words.Has("_rowid_"));
        int done = start;
        for (int i = 0; i < tokens.Count; i++)
        {
            SqlToken token = tokens[i];
            bool isText = sql[token.Start] == (byte)'\'';
            if (token.Start < start || isText || !hidden.Contains(NameText.Fold(Text(sql, token))))
            {
                continue;
            }

            ReadOnlySpan<byte> name = SqlTokens.Name(sql, token);
            bool isQualified =
                i > 1 && tokens.Is(sql, i - 1, "."u8) && OwnNames.Is(SqlTokens.Name(sql, tokens[i - 2]), "main"u8);
            if (isQualified)
            {
                text.Write(sql[done..tokens[i - 2].Start]);
                done = token.Start;
            }

            if (hasRowId && OwnNames.IsSchema(name) && IsInFrom(sql, tokens, isQualified ? i - 2 : i, i))
            {
                text.Write(sql[done..token.Start]);
                text.Write(SchemaTable.NameBytes);
                if (!HasAlias(sql, tokens, i + 1))
                {
                    text.Write(" AS "u8);
                    text.Write(name);
                }

                done = EndOf(token);
            }
        }

        text.Write(sql[done..]);
    }

    private static bool IsInFrom(ReadOnlySpan<byte> sql, SqlTokens tokens, int first, int last) =>
        (
            tokens.Is(sql, first - 1, "FROM"u8)
            || tokens.Is(sql, first - 1, "JOIN"u8)
            || tokens.Is(sql, first - 1, ","u8)
            || tokens.Is(sql, first - 1, "("u8)
        )
        && !tokens.Is(sql, last + 1, "."u8)
        && !(tokens.Is(sql, 0, "DELETE"u8) && first == 2);

    private static bool HasAlias(ReadOnlySpan<byte> sql, SqlTokens tokens, int at) =>
        at < tokens.Count
        && (
            SqlLexer.IsOfWord(sql[tokens[at].Start])
                ? !AfterTable.Contains(Text(sql, tokens[at]))
                : sql[tokens[at].Start] is (byte)'"' or (byte)'[' or (byte)'`' or (byte)'\''
        );

    private static string Text(ReadOnlySpan<byte> sql, in SqlToken token) =>
        Encoding.UTF8.GetString(SqlTokens.Name(sql, token));

    private static int EndOf(in SqlToken token) => token.Start + token.Length;
}
