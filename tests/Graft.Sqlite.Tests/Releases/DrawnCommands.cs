using System.Globalization;
using Graft.Consensus;
using Graft.Swarm;

namespace Graft.Sqlite.Tests;

/// <summary>Writes commands into a file, for <see cref="DecidedCommands"/>.</summary>
public sealed class DrawnCommands
{
    private const string Variable = "GRAFT_DRAWN_COMMANDS";
    private const string Count = "GRAFT_SQL_SCRIPTS";

    [Fact]
    public async Task Commands_are_drawn_into_a_file()
    {
        string path = Environment.GetEnvironmentVariable(Variable) ?? "";
        Assert.SkipWhen(path.Length == 0, $"{Variable} names no file. ReleasedNodesTests sets it.");
        ulong scripts = ulong.Parse(Environment.GetEnvironmentVariable(Count) ?? "100", CultureInfo.InvariantCulture);
        CancellationToken token = TestContext.Current.CancellationToken;
        await using StreamWriter drawn = File.CreateText(path);
        for (ulong seed = 1; seed <= scripts; seed++)
        {
            await drawn.WriteLineAsync(token);
            foreach (SqlRequest request in new ScriptDraws(new SeededRandom(seed)).Script())
            {
                await drawn.WriteLineAsync(Convert.ToHexString(SqlWire.Encode(request)), token);
            }
        }

        await drawn.WriteLineAsync(token);
        await foreach (string call in CallsAsync().Concat(Alterations().Concat(Retries()).ToAsyncEnumerable()))
        {
            await drawn.WriteLineAsync(Convert.ToHexString(SqlWire.Encode(TestDatabase.Request(call))), token);
        }
    }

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
