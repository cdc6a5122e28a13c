using System.Globalization;
using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Sqlite.Tests;

/// <summary>Generates the commands of the replay corpus.</summary>
internal static class DrawnCommands
{
    private const ulong Scripts = 100;

    /// <summary>Returns scripts of encoded commands. Each script starts on an empty database.</summary>
    internal static async Task<byte[][][]> DrawAsync()
    {
        List<IEnumerable<SqlRequest>> scripts =
        [
            [.. RequestsOf(RuleChanges()), WithCounters()],
            RequestsOf(Retries()),
        ];
        for (ulong seed = 1; seed <= Scripts; seed++)
        {
            scripts.Add(new ScriptDraws(new SeededRandom(seed)).Script());
        }

        scripts.Add(RequestsOf(Alterations()));
        scripts.Add(RequestsOf(await CallsAsync().ToArrayAsync(TestContext.Current.CancellationToken)));
        return [.. scripts.Select(static script => script.Select(static each => SqlWire.Encode(each)).ToArray())];
    }

    private static IEnumerable<SqlRequest> RequestsOf(IEnumerable<string> texts) =>
        texts.Select(static sql => TestDatabase.Request(sql));

    // Behavior that a rule set has changed, and that random statements rarely reach.
    private static string[] RuleChanges() =>
        [
            "CREATE TABLE p(id INTEGER PRIMARY KEY, a); INSERT INTO p VALUES (1, 'one'), (2, 'two')",
            "CREATE TABLE c(p REFERENCES p ON DELETE CASCADE); INSERT INTO c VALUES (1), (2)",
            "CREATE TABLE d(p REFERENCES p DEFERRABLE INITIALLY DEFERRED)",
            "BEGIN; INSERT INTO d VALUES (9); COMMIT",
            "PRAGMA foreign_keys=ON",
            "PRAGMA foreign_keys=OFF; INSERT INTO c VALUES (9)",
            "PRAGMA foreign_keys=OFF; INSERT INTO p VALUES (3, 'three')",
            "PRAGMA foreign_keys=OFF; DELETE FROM p WHERE id = 1",
            "PRAGMA foreign_keys=OFF; CREATE TABLE n(id INTEGER PRIMARY KEY, a); INSERT INTO n SELECT * FROM p; "
                + "DROP TABLE p; ALTER TABLE n RENAME TO p",
            "BEGIN; PRAGMA defer_foreign_keys=ON; INSERT INTO c VALUES (4); INSERT INTO p VALUES (4, 'four'); COMMIT",
            "PRAGMA busy_timeout=5; PRAGMA journal_mode=WAL; PRAGMA user_version=7; PRAGMA user_version",
            "PRAGMA recursive_triggers=ON; PRAGMA recursive_triggers",
            "PRAGMA page_count",
            "PRAGMA optimize",
            "SELECT name, rootpage FROM sqlite_master ORDER BY name",
            "ALTER TABLE p ADD COLUMN b DEFAULT 1 CHECK (b > 0)",
            "ALTER TABLE p ALTER COLUMN a TO a TEXT NOT NULL",
            "CREATE TEMP TABLE scratch(a); INSERT INTO scratch VALUES (1); SELECT * FROM scratch; DROP TABLE scratch",
            "CREATE TABLE s(a INTEGER) STRICT",
            "BEGIN; INSERT INTO s VALUES (1), ('text'); COMMIT",
            "INSERT INTO p(a) VALUES (datetime('now', 'localtime')), (substr(hex(zeroblob(5000)), -9000))",
            "INSERT INTO p(a) VALUES (pow(2, 10))",
            "INSERT INTO p(a) VALUES (ef_add('1.5', '2'))",
            "CREATE INDEX pa ON p(a); ANALYZE; SELECT * FROM sqlite_stat1 ORDER BY 1, 2",
            "DROP TABLE sqlite_stat1",
            "CREATE VIRTUAL TABLE housing USING fts5(a); INSERT INTO housing VALUES ('one two')",
            "CREATE VIEW found AS SELECT highlight(housing, 0, '[', ']') FROM housing('one'); SELECT * FROM found",
            "CREATE VIRTUAL TABLE places USING rtree(id, x, y); CREATE TABLE places_stat(a)",
            "INSERT INTO places_stat VALUES (1)",
            "CREATE TABLE pragma_table_list(a); INSERT INTO pragma_table_list VALUES (1); DROP TABLE pragma_table_list",
            "DROP TABLE p; SELECT count(*) FROM c",
        ];

    // Under statement replication, a client sent the counters of its connection as parameters.
    private static SqlRequest WithCounters() =>
        new([
            new SqlStatement(
                "INSERT INTO places_stat VALUES (last_insert_rowid() || ' ' || changes()) RETURNING a",
                [
                    new SqlParameter("graft_last_insert_rowid", SqlValue.FromInteger(41)),
                    new SqlParameter("graft_changes", SqlValue.FromInteger(5)),
                ]
            ),
        ]);

    // ALTER TABLE flushes full-text indexes, and the releases differ in what the counters show of that.
    private static IEnumerable<string> Alterations()
    {
        string[] writes = ["(a) VALUES ('one'), ('two')", "(a) VALUES (NULL)", "(f) VALUES ('merge=2,2')"];
        string[] alterations =
        [
            "ADD COLUMN c",
            "ADD COLUMN c DEFAULT 0 CHECK (c)",
            "DROP COLUMN b",
            "RENAME COLUMN b TO c",
            "RENAME TO w",
        ];
        return from module in (string[])["fts3(a)", "fts4(a)", "fts4(a, prefix=2)", "fts5(a)"]
            from write in writes
            from alteration in alterations
            from sql in (string[])
                [
                    $"CREATE VIRTUAL TABLE f USING {module}; CREATE TABLE u(a, b)",
                    $"BEGIN; INSERT INTO f{write}; INSERT INTO u VALUES (1, 2), (3, 4); ALTER TABLE u {alteration}; "
                        + "SELECT last_insert_rowid(), changes(), total_changes(); COMMIT",
                    "DROP TABLE f; DROP TABLE IF EXISTS u; DROP TABLE IF EXISTS w",
                ]
            select sql;
    }

    // An entry is repeated after a rollback or at a higher value level, and must inherit the same from each attempt.
    private static IEnumerable<string> Retries() =>
        from module in (string[])["fts3", "fts4", "fts5"]
        from merge in (string[])["", "; INSERT INTO f(f) VALUES ('merge=2,2')"]
        from cause in (string[])["INSERT OR ROLLBACK INTO u(a) VALUES (1)", "SELECT length(hex(zeroblob(90000)))"]
        from sql in (string[])
            [
                $"CREATE VIRTUAL TABLE f USING {module}(a); CREATE TABLE u(a UNIQUE){merge}",
                "BEGIN; INSERT INTO f VALUES ('one'); ALTER TABLE u ADD COLUMN b; INSERT INTO u "
                    + $"VALUES (1, last_insert_rowid() || ' ' || changes() || ' ' || total_changes()); COMMIT; {cause}",
                "SELECT b FROM u; DROP TABLE f; DROP TABLE u",
            ]
        select sql;

    // Each function that there is, with odd arguments: as a value that is stored, in an index, and over several rows.
    private static async IAsyncEnumerable<string> CallsAsync()
    {
        string[] values =
        [
            "NULL",
            "0",
            "-1",
            "9223372036854775807",
            "1e999",
            "-0.0",
            "''",
            "'a'",
            "x'00ff'",
            "'{\"a\":[1,2]}'",
            "zeroblob(5000)",
            "hex(zeroblob(9000))",
            "'%s%5000d'",
        ];
        await using TestDatabase database = await TestDatabase.OpenAsync();

        // FTS5 puts a random header of the process before what fts5_locale returns (aLocaleHdr in its fts5_main.c).
        string listed = await database.RowsAsync(
            "SELECT DISTINCT name, narg FROM pragma_function_list"
                + " WHERE name NOT LIKE 'graft%' AND name <> 'fts5_locale' ORDER BY name, narg"
        );
        yield return "CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t(a) VALUES (1), ('b'), (x'cc'), (NULL)";
        var random = new SeededRandom(1);
        foreach (string[] parts in listed.Split('\n').Select(static line => line.Split('|')))
        {
            int count = int.Parse(parts[1], CultureInfo.InvariantCulture);
            for (int i = 0; i < 6; i++)
            {
                string arguments = string.Join(
                    ", ",
                    Enumerable
                        .Range(0, count < 0 ? random.Next(0, 4) : count)
                        .Select(_ => random.Chance(300) ? "a" : values[random.Next(0, values.Length - 1)])
                );
                string call = $"{parts[0].Trim('\'')}({arguments})";
                yield return i switch
                {
                    0 => $"SELECT {call} FROM t",
                    1 => $"SELECT {call} OVER (ORDER BY id) FROM t",
                    2 => $"CREATE INDEX i ON t({call}); DROP INDEX i",
                    _ => $"INSERT INTO t(a) SELECT {call} FROM t LIMIT 3",
                };
            }

            yield return "DELETE FROM t WHERE id > 4";
        }
    }
}
