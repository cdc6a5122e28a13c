using System.Text.RegularExpressions;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Generates the schema and the statements for the features of a <see cref="CombinedRun"/>.</summary>
/// <remarks>The names of objects that plain SQLite can't create start with <c>vec_</c>.</remarks>
internal sealed partial class CombinedSql(CombinedRun run)
{
    private static readonly string[] Words = ["one", "two", "three", "four", "five"];

    private static readonly string[] Values =
    [
        "NULL",
        "random()",
        "randomblob(5)",
        "zeroblob(9000)",
        "datetime('now', 'localtime')",
        "uuid7()",
        "0.1 + 0.2",
        "1e999",
        "-9223372036854775808",
        "'it''s; -- text'",
        "'a' || char(10, 13, 233, 128512)",
        "'007'",
        "x''",
        "CAST(x'610062' AS TEXT)",
        "CAST(x'61c328' AS TEXT)",
    ];

    private readonly ScriptDraws _scripts = new(run.Random, limitsFts4: true);

    /// <summary>Returns the statements that create the tables which all operations share.</summary>
    internal IEnumerable<string> Schema()
    {
        yield return Tables("item");
        if (run.Has(Feature.GeneratedSql))
        {
            yield return ScriptDraws.SchemaWithSmallFts4;
        }

        if (run.Has(Feature.ConnectionState))
        {
            yield return AvoidScriptDraws(ConnectionScript.Reset);
        }

        if (run.Has(Feature.Statistics))
        {
            yield return "CREATE TABLE measured(id INTEGER PRIMARY KEY, n); CREATE INDEX measured_n ON measured(n); "
                + "WITH RECURSIVE k(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM k WHERE i < 80) "
                + "INSERT INTO measured SELECT i, i % 9 FROM k";
        }
    }

    /// <summary>Returns a script that creates and fills a table, its children, and each chosen kind of index.</summary>
    internal string Tables(string name)
    {
        List<string> script =
        [
            $"CREATE TABLE {name}(id INTEGER PRIMARY KEY{run.Pick(["", " AUTOINCREMENT"])}, "
                + "body TEXT, v, e F32_BLOB(2))",
            $"CREATE TABLE {name}_child(parent REFERENCES {name} ON DELETE CASCADE, n, v, PRIMARY KEY (parent, n))"
                + run.Pick(["", " WITHOUT ROWID"]),
        ];
        if (run.Has(Feature.FullText))
        {
            string insert = $"INSERT INTO {name}_text(rowid, body) VALUES (new.id, new.body);";
            string delete = $"INSERT INTO {name}_text({name}_text, rowid, body) VALUES ('delete', old.id, old.body);";
            script.Add($"CREATE VIRTUAL TABLE {name}_text USING fts5(body, content={name}, content_rowid=id)");
            script.Add($"CREATE TRIGGER {name}_added AFTER INSERT ON {name} BEGIN {insert} END");
            script.Add($"CREATE TRIGGER {name}_changed AFTER UPDATE ON {name} BEGIN {delete} {insert} END");
            script.Add($"CREATE TRIGGER {name}_removed AFTER DELETE ON {name} BEGIN {delete} END");
            script.Add($"CREATE VIRTUAL TABLE {name}_notes USING {run.Pick(["fts4", "fts5"])}(body)");
            script.Add($"INSERT INTO {name}_notes VALUES ('one two'), ('four')");
        }

        if (run.Has(Feature.Vectors))
        {
            script.Add($"CREATE INDEX vec_{name}_near ON {name}(libsql_vector_idx(e))");
        }

        if (run.Has(Feature.Extension))
        {
            script.Add($"CREATE INDEX vec_{name}_distance ON {name}(vec_distance_l2(e, '[0,0]'))");
            script.Add($"CREATE INDEX vec_{name}_declared ON {name}(text_bytes(body))");
            script.Add($"CREATE VIRTUAL TABLE vec_{name}_points USING vec0(e float[2], +note text, chunk_size=8)");
            script.Add($"INSERT INTO vec_{name}_points(e, note) VALUES ({Vector()}, {Text()}), ({Vector()}, NULL)");
        }

        script.AddRange(Insert(name), Insert(name), Insert(name));
        script.Add($"INSERT INTO {name}_child SELECT id, 1, {run.Pick(Values)} FROM {name}");
        return string.Join("; ", script);
    }

    /// <summary>Returns a statement that loses data of <see cref="Tables"/>, and why an undo will refuse it.</summary>
    internal (string Sql, DocumentedRefusal? Refusal) Mistake(string name) =>
        run.Random.Next(0, 6) switch
        {
            0 when run.Has(Feature.Extension) => (
                $"DELETE FROM vec_{name}_points",
                DocumentedRefusal.UndoOfExtensionTable
            ),
            1 when run.Has(Feature.FullText) => ($"DELETE FROM {name}_notes", DocumentedRefusal.UndoOfVirtualTable),
            2 => ($"UPDATE {name} SET body = 'four four', v = 'lost', e = {Vector()}", null),
            3 => ($"DROP TABLE {name}_child", null),
            4 => ($"DELETE FROM {name} WHERE id < 3", null),
            _ => ($"DELETE FROM {name}", null),
        };

    /// <summary>Returns one or two valid statements, and the features that they use.</summary>
    internal (string[] Statements, Feature[] Features) Write()
    {
        Feature[] indexes = Array.FindAll([Feature.FullText, Feature.Vectors, Feature.Extension], run.Has);
        string some = $"id % 5 = {run.Random.Next(0, 4)}";
        return run.Random.Next(0, 11) switch
        {
            0 => ([$"UPDATE item SET body = {Text()}, e = {Vector()}, v = {run.Pick(Values)} WHERE {some}"], []),
            1 => ([$"DELETE FROM item WHERE {some}"], []),
            2 => ([$"REPLACE INTO item_child SELECT id, {run.Random.Next(1, 3)}, v FROM item WHERE {some}"], []),
            3 => (["SELECT count(*), max(id) FROM item", Insert("item")], indexes),
            4 when run.Has(Feature.FullText) => (
                [$"INSERT INTO item_notes VALUES ({Text()})", $"DELETE FROM item_notes WHERE row{some}"],
                [Feature.FullText]
            ),
            5 or 6 when run.Has(Feature.Extension) => (
                [
                    $"INSERT INTO vec_item_points(e, note) VALUES ({Vector()}, {Text()})",
                    $"DELETE FROM vec_item_points WHERE row{some}",
                ],
                [Feature.Extension]
            ),
            7 when run.Has(Feature.Vectors) => (
                [
                    "UPDATE item SET v = 'near' WHERE id IN "
                        + $"(SELECT id FROM vector_top_k('vec_item_near', {Vector()}, 2))",
                ],
                [Feature.Vectors]
            ),
            8 or 9 when run.Has(Feature.SchemaChanges) => (SchemaChange(), [Feature.SchemaChanges]),
            _ => ([Insert("item")], indexes),
        };
    }

    /// <summary>Returns statements that depend on the state of their connection.</summary>
    internal string[] WithConnectionState() =>
        run.Pick<string[]>([
            [
                "CREATE TEMP TABLE kept AS SELECT body, v, e FROM item LIMIT 2",
                "INSERT INTO item(body, v, e) SELECT * FROM kept",
            ],
            [
                Insert("item"),
                "REPLACE INTO item_child "
                    + "SELECT max(id), last_insert_rowid(), changes() || '/' || total_changes() FROM item",
            ],
            [
                "PRAGMA recursive_triggers=ON",
                "REPLACE INTO item(id, body, v, e) SELECT id, 'one', 0, e FROM item LIMIT 1",
            ],
            [
                "CREATE TEMP TRIGGER noted AFTER INSERT ON item "
                    + "BEGIN INSERT INTO item_child VALUES (new.id, 8, 0); END",
                Insert("item"),
            ],
        ]);

    /// <summary>Returns a whole session with transactions and savepoints, in which statements can fail.</summary>
    internal IEnumerable<string> ConnectionSession() =>
        ConnectionScript.Generate(run.Random.Next(1, 1 << 30)).Statements.Select(AvoidScriptDraws);

    /// <summary>Returns the simulator's statements, which can fail, with literals for their parameters.</summary>
    internal string[] Generated() =>
        [
            .. from statement in _scripts.Request().Statements
            where
                !TransactionControl().IsMatch(statement.Sql) && !statement.Sql.Contains('\0', StringComparison.Ordinal)
            select statement.Sql.Replace("?", run.Pick(Values), StringComparison.Ordinal),
        ];

    // Both generators have a table named c.
    private static string AvoidScriptDraws(string sql) => TableC().Replace(sql, "child");

    [GeneratedRegex(@"\bc\b", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex TableC();

    [GeneratedRegex("(^|; )(BEGIN|COMMIT|END|ROLLBACK|SAVEPOINT|VACUUM)", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex TransactionControl();

    private string[] SchemaChange()
    {
        int number = run.NextNumber();
        string copy = $"CREATE TABLE copy{number} AS SELECT id, body, v FROM item";
        return run.Pick<string[]>([
            [$"ALTER TABLE item ADD COLUMN added{number} DEFAULT {number}"],
            [$"CREATE INDEX index{number} ON item(v) WHERE id > 2", $"PRAGMA user_version={number}"],
            [$"CREATE VIEW view{number} AS SELECT body FROM item"],
            [copy, $"ALTER TABLE copy{number} RENAME TO \"renamed {number}\""],
            [copy, $"ALTER TABLE copy{number} DROP COLUMN body"],
            [copy, $"ALTER TABLE copy{number} ALTER COLUMN body TO body TEXT NOT NULL"],
            [copy, $"DROP TABLE copy{number}"],
        ]);
    }

    private string Insert(string table) =>
        $"INSERT INTO {table}(body, v, e) VALUES ({Text()}, {run.Pick(Values)}, {Vector()})";

    private string Text() => $"'{run.Pick(Words)} {run.Pick(Words)}'";

    private string Vector() => $"vector32('[{run.Random.Next(1, 99)}.5,{run.Random.Next(1, 99)}]')";
}
