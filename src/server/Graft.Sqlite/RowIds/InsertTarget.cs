namespace Graft.Sqlite;

/// <summary>The table properties that are needed to choose the rowid of a new row.</summary>
/// <param name="Name">The table's name as stored in the schema.</param>
/// <param name="RowId">A name for the rowid: its alias column, if there is one.</param>
/// <param name="Columns">The columns that an <c>INSERT</c> without a column list fills, in order.</param>
/// <param name="IsAutoincrement">Whether rowids are never reused.</param>
/// <param name="HasTriggers">
/// Whether the table has triggers, so that SQLite may compute all rows of a statement before it inserts the first.
/// </param>
internal sealed record InsertTarget(
    string Name,
    string RowId,
    IReadOnlyList<string> Columns,
    bool IsAutoincrement,
    bool HasTriggers
)
{
    /// <summary>
    /// Whether the table has a self-referencing foreign key with ON DELETE SET NULL. SQLite normally rejects an orphan
    /// row in such a table, but accepts one if <c>REPLACE</c> specifies the rowid (SQLite 3.40 to 3.53).
    /// </summary>
    internal bool HasSelfReferencingKey { get; init; }

    /// <summary>
    /// Whether the table definition may contain <c>ON CONFLICT REPLACE</c>, which applies to every <c>INSERT</c>.
    /// </summary>
    internal bool Replaces { get; init; }

    /// <summary>Whether the rowid has no alias column.</summary>
    internal bool IsHidden => !Columns.Contains(RowId, StringComparer.OrdinalIgnoreCase);

    /// <summary>The columns that an <c>INSERT</c> without a column list fills, formatted as such a list.</summary>
    internal string ColumnList => string.Join(", ", Columns.Select(TableShape.Quoted));

    /// <summary>Looks up a table.</summary>
    /// <param name="connection">A connection on which nothing is being prepared.</param>
    /// <param name="objects">The schema.</param>
    /// <param name="name">The case-folded table name.</param>
    /// <param name="rules">The active rule set.</param>
    /// <returns>
    /// Null if the table does not exist, or if SQLite does not choose its rowids in the ordinary way.
    /// </returns>
    internal static InsertTarget? Find(
        SqliteConnection connection,
        IReadOnlyList<SchemaObject> objects,
        string name,
        SqlRules rules
    )
    {
        SchemaObject table = objects.FirstOrDefault(schemaObject =>
            schemaObject.Type.AsSpan().SequenceEqual("table"u8) && IsNamed(schemaObject.Name, name)
        );
        bool isOfSystem = OwnNames.IsOurs(name) || name.StartsWith("sqlite_", StringComparison.Ordinal);
        if (table.Name is null || table.IsVirtual || isOfSystem)
        {
            return null;
        }

        string exact = NameText.Of(table.Name);
        if (TableShape.RowIdOf(connection, exact, rules) is not { } rowId)
        {
            return null;
        }

        string literal = exact.Replace("'", "''", StringComparison.Ordinal);
        List<string> columns = TableShape.Column(
            connection,
            $"SELECT name FROM {PragmaFunctions.Qualifier(rules)}pragma_table_xinfo('{literal}') WHERE hidden=0"
        );

        // SQLite names the result column after the rowid's alias (generateColumnNames in select.c), or "rowid" if there
        // is none. The second case is ambiguous if the table has an ordinary column named rowid.
        using SqliteStatement read = connection.Prepare($"SELECT {rowId} FROM main.{TableShape.Quoted(exact)}");
        string alias = NameText.Of(read.Name(0));
        if (NameText.Fold(alias) == "rowid" && rowId != "rowid")
        {
            return null;
        }

        SchemaObject[] triggers =
        [
            .. objects.Where(static schemaObject => schemaObject.Type.AsSpan().SequenceEqual("trigger"u8)),
        ];
        bool hasTriggers = triggers.Any(schemaObject => IsNamed(schemaObject.Table, name));

        // SQLite chooses a rowid above the rows that triggers have inserted so far, which cannot be predicted. With a
        // BEFORE INSERT trigger, SQLite evaluates the rowid expression twice (sqlite3Insert in insert.c).
        if (
            hasTriggers
            && triggers.Any(schemaObject =>
                InsertsInto(schemaObject.Sql, name)
                || (IsNamed(schemaObject.Table, name) && RunsBeforeInsert(schemaObject.Sql))
            )
        )
        {
            return null;
        }

        var words = new SqlWords(table.Sql);
        return new InsertTarget(
            exact,
            columns.Contains(alias, StringComparer.OrdinalIgnoreCase) ? alias : rowId,
            columns,
            words.Has("autoincrement"),
            hasTriggers
        )
        {
            HasSelfReferencingKey =
                TableShape
                    .Column(
                        connection,
                        $"SELECT 1 FROM {PragmaFunctions.Qualifier(rules)}pragma_foreign_key_list('{literal}') "
                            + $"WHERE on_delete='SET NULL' AND \"table\"='{literal}' COLLATE NOCASE"
                    )
                    .Count > 0,
            Replaces = words.Has("replace"),
        };
    }

    // CREATE TRIGGER name [BEFORE] INSERT ON table. BEFORE is the default.
    private static bool RunsBeforeInsert(ReadOnlySpan<byte> trigger)
    {
        var tokens = new SqlTokens();
        tokens.Read(trigger);
        int at = 0;
        while (at + 1 < tokens.Count && !tokens.Is(trigger, at + 1, "ON"u8))
        {
            at++;
        }

        return tokens.Is(trigger, at, "INSERT"u8) && !tokens.Is(trigger, at - 1, "AFTER"u8);
    }

    private static bool InsertsInto(ReadOnlySpan<byte> trigger, string name)
    {
        var tokens = new SqlTokens();
        for (int at = 0; at < trigger.Length; at += tokens.Length)
        {
            ReadOnlySpan<byte> statement = trigger[at..];
            tokens.Read(statement);
            for (int next = 1; next < tokens.Count; next++)
            {
                if (!tokens.Is(statement, next - 1, "INTO"u8))
                {
                    continue;
                }

                // An embedded quote is doubled, so conservatively treat any name with a quote as a match.
                ReadOnlySpan<byte> table = SqlTokens.Name(statement, tokens[next]);
                if (table.ContainsAny((byte)'"', (byte)'`', (byte)'\'') || NameText.Fold(NameText.Of(table)) == name)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static bool IsNamed(byte[] name, string folded) => NameText.Fold(NameText.Of(name)) == folded;
}
