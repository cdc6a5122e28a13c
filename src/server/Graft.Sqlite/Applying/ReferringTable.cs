namespace Graft.Sqlite;

/// <summary>A table that has foreign keys, with queries for its row keys and violating rows.</summary>
/// <param name="Name">The table's name.</param>
/// <param name="Keys">A query for the columns that identify each row: the primary key, or else the rowid.</param>
/// <param name="KeyColumns">The number of those columns.</param>
/// <param name="References">The table's foreign keys.</param>
internal sealed record ReferringTable(
    string Name,
    string Keys,
    int KeyColumns,
    IReadOnlyList<ReferringTable.Reference> References
)
{
    /// <summary>Reads a table's foreign keys from the schema.</summary>
    /// <param name="connection">The connection to read from.</param>
    /// <param name="name">A table whose foreign keys SQLite can check.</param>
    /// <param name="rules">The active rule set.</param>
    internal static ReferringTable Read(SqliteConnection connection, string name, SqlRules rules)
    {
        string schema = PragmaFunctions.Qualifier(rules);
        List<string> key = PrimaryKeyOf(connection, schema, name);
        string[] columns =
            key.Count > 0 ? [.. key.Select(TableShape.Quoted)]
            : TableShape.RowIdOf(connection, name, rules) is { } rowId ? [rowId]
            : ["NULL"];
        string keys = string.Join(", ", columns.Select(static column => column == "NULL" ? column : $"c.{column}"));
        string from = $"FROM main.{TableShape.Quoted(name)} AS c";

        var references = new List<Reference>();
        using SqliteStatement list = connection.Prepare(
            $"SELECT id, \"table\", \"from\", \"to\" FROM {schema}pragma_foreign_key_list({Literal(name)}, 'main') "
                + "ORDER BY id, seq"
        );
        var parts = new List<(long Id, string Parent, string From, string? To)>();
        while (list.StepOrThrow())
        {
            string? to = list.Type(3) == SqlValueKind.Null ? null : Text(list, 3);
            parts.Add((list.Integer(0), Text(list, 1), Text(list, 2), to));
        }

        foreach (var each in parts.GroupBy(static part => part.Id))
        {
            (long Id, string Parent, string From, string? To)[] pairs = [.. each];
            string parent = pairs[0].Parent;
            string[] own = [.. pairs.Select(static pair => $"c.{TableShape.Quoted(pair.From)}")];
            string isSet = string.Join(" AND ", own.Select(static column => $"{column} IS NOT NULL"));
            string where = isSet + Missing(connection, schema, parent, pairs, own);
            references.Add(
                new Reference(
                    parent,
                    string.Join(',', pairs.Select(static pair => NameText.Fold(pair.From))),
                    $"SELECT {keys}, {string.Join(", ", own)} {from} WHERE {where}",
                    own.Length
                )
            );
        }

        return new ReferringTable(name, $"SELECT {keys} {from}", columns.Length, references);
    }

    // SQLite compares using the affinity and collation of the parent column
    // (https://sqlite.org/foreignkeys.html#fk_indexes). The unary plus removes the child column's affinity.
    private static string Missing(
        SqliteConnection connection,
        string schema,
        string parent,
        (long Id, string Parent, string From, string? To)[] pairs,
        string[] own
    )
    {
        if (connection.Scalar($"SELECT 1 FROM {schema}pragma_table_info({Literal(parent)}, 'main')") is null)
        {
            return "";
        }

        List<string> key = pairs[0].To is null
            ? PrimaryKeyOf(connection, schema, parent)
            : [.. pairs.Select(static pair => pair.To!)];
        IEnumerable<string> same = key.Zip(own, static (to, column) => $"p.{TableShape.Quoted(to)}=+{column}");
        return $" AND NOT EXISTS (SELECT 1 FROM main.{TableShape.Quoted(parent)} AS p"
            + $" WHERE {string.Join(" AND ", same)})";
    }

    private static List<string> PrimaryKeyOf(SqliteConnection connection, string schema, string table) =>
        TableShape.Column(
            connection,
            $"SELECT name FROM {schema}pragma_table_info({Literal(table)}, 'main') WHERE pk>0 ORDER BY pk"
        );

    private static string Text(SqliteStatement row, int column) => NameText.Of(row.Bytes(column));

    private static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>A foreign key.</summary>
    /// <param name="Parent">The referenced table.</param>
    /// <param name="Columns">The case-folded names of the referencing columns.</param>
    /// <param name="Broken">A query for the keys and values of the violating rows.</param>
    /// <param name="Count">The number of referencing columns.</param>
    internal sealed record Reference(string Parent, string Columns, string Broken, int Count);
}
