using System.Text;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Testing;

/// <summary>
/// A script that mixes counters, pragmas, savepoints, temporary objects and transactions, with its outcomes on plain
/// SQLite.
/// </summary>
/// <param name="Statements">The statements. Each returns at most one text.</param>
/// <param name="Outcomes">For each statement its text, its error after <see cref="Error"/>, or an empty string.</param>
/// <param name="Contents">The result of <see cref="ContentsQuery"/> after the script.</param>
internal sealed record ConnectionScript(List<string> Statements, List<string> Outcomes, string Contents)
{
    internal const string Error = "error: ";

    /// <summary>Recreates the tables. Run it on another connection before each script.</summary>
    internal const string Reset = """
        DROP TABLE IF EXISTS c; DROP TABLE IF EXISTS p; DROP TABLE IF EXISTS log;
        CREATE TABLE p(id INTEGER PRIMARY KEY, n);
        CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p ON DELETE CASCADE);
        CREATE TABLE log(id INTEGER PRIMARY KEY, v);
        CREATE TRIGGER prune AFTER DELETE ON p BEGIN DELETE FROM p WHERE id = old.id + 2; END;
        """;

    internal const string ContentsQuery =
        "SELECT concat('p ', (SELECT group_concat(id || ':' || n, ' ') FROM p), "
        + "' c ', (SELECT group_concat(id || ':' || p, ' ') FROM c), "
        + "' log ', (SELECT group_concat(id || ':' || v, ' ') FROM log))";

    private const int Steps = 50;

    private static readonly string[] Pragmas = ["recursive_triggers", "legacy_alter_table", "foreign_keys"];

    /// <summary>The seeds of the current test tier.</summary>
    internal static IEnumerable<int> Seeds => Enumerable.Range(1, TestTier.Size(3, 12, 300));

    internal string Text => string.Concat(Statements.Select(static sql => $"{sql};\n"));

    /// <summary>Generates a script.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="isUnit">Whether the script may run as one transaction: no errors, and foreign keys stay on.</param>
    internal static ConnectionScript Generate(int seed, bool isUnit = false)
    {
        var random = new SeededRandom((ulong)seed);
        List<string> statements = ["INSERT INTO p VALUES (1, 0), (2, 0), (3, 0), (5, 0), (7, 0)"];
        for (int step = 1; step <= Steps; step++)
        {
            statements.AddRange(Draw(random, step, isUnit));
        }

        statements.AddRange("COMMIT", "ROLLBACK");
        while (true)
        {
            ConnectionScript script = Of(statements);
            int failed = isUnit ? script.Outcomes.FindIndex(IsError) : -1;
            if (failed < 0)
            {
                return script;
            }

            statements.RemoveAt(failed);
        }
    }

    /// <summary>
    /// Parks rows in a temporary table that is too large to outlast a commit, across several commits.
    /// </summary>
    internal static ConnectionScript WithLargeTemporary(bool isInTransaction) =>
        Of([
            "INSERT INTO p VALUES (1, 1), (2, 2), (4, 3)",
            isInTransaction ? "BEGIN" : "PRAGMA recursive_triggers=OFF",
            "CREATE TEMP TABLE parked AS SELECT id, n, printf('%.900000c', 'x') AS padding FROM p",
            "DELETE FROM p",
            isInTransaction ? "COMMIT" : "PRAGMA foreign_keys=ON",
            "BEGIN",
            "DELETE FROM parked",
            "ROLLBACK",
            "INSERT INTO p SELECT id, n + length(padding) FROM parked",
            "DROP TABLE parked",
            "INSERT INTO log VALUES (last_insert_rowid(), total_changes())",
        ]);

    internal static bool IsError(string outcome) => outcome.StartsWith(Error, StringComparison.Ordinal);

    /// <summary>Runs statements on plain SQLite.</summary>
    internal static ConnectionScript Of(List<string> statements)
    {
        using var plain = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        plain.Execute($"PRAGMA foreign_keys=ON; {Reset}");
        List<string> outcomes = statements.ConvertAll(sql => Run(plain, sql));
        return new ConnectionScript(statements, outcomes, Run(plain, ContentsQuery));
    }

    /// <summary>Runs the statements one by one, and compares each outcome with SQLite's.</summary>
    internal async Task CompareAsync(Func<string, Task<string>> run)
    {
        foreach ((int at, string sql) in Statements.Index())
        {
            string outcome = await run(sql);
            Assert.True(
                outcome == Outcomes[at],
                $"{string.Join(";\n", Statements.Take(at + 1))}\nSQLite: {Outcomes[at]}\nGraft: {outcome}"
            );
        }
    }

    private static string Run(SqliteConnection plain, string sql)
    {
        int code = plain.TryPrepare(Encoding.UTF8.GetBytes(sql), keep: false, out SqliteStatement? prepared, out _);
        using SqliteStatement? statement = prepared;
        string value = "";
        while (statement is not null && (code = statement.Step()) == ResultCode.Row)
        {
            value = Encoding.UTF8.GetString(statement.Bytes(0));
        }

        return code == ResultCode.Done ? value : Error + plain.Message;
    }

    // Rowids are explicit, because a transaction that is rolled back may leave a gap in the generated ones.
    private static string[] Draw(SeededRandom random, int step, bool isUnit)
    {
        int id = random.Next(1, 9);
        string savepoint = random.Chance(700) ? "a" : "\"B b\"";
        const string Counters = "last_insert_rowid() || '/' || changes() || '/' || total_changes()";
        string insert = $"INSERT INTO p VALUES ({id}, {step})";
        string child = $"INSERT INTO c SELECT {100 + step}, id FROM p WHERE id = {id}";
        return random.Next(0, 29) switch
        {
            0 or 1 => [insert],
            2 =>
            [
                $"INSERT OR {(random.Chance(500) ? "ROLLBACK" : "IGNORE")} INTO p VALUES ({id}, 0) RETURNING 'r' || id",
            ],
            3 => [$"INSERT INTO c VALUES ({100 + step}, {id})"],
            4 => [$"UPDATE p SET n = n + changes() WHERE id > {id}"],
            5 => [$"DELETE FROM p WHERE id = {id}"],
            6 or 7 => [$"INSERT INTO log VALUES ({100 * step}, {Counters})"],
            8 => [ContentsQuery],
            9 => [$"PRAGMA {Pragmas[random.Next(0, 1)]}={(random.Chance(700) ? "ON" : "0")}"],
            10 => [$"PRAGMA {Pragmas[random.Next(0, 2)]}"],
            11 => [random.Chance(500) ? "BEGIN" : "BEGIN IMMEDIATE"],
            12 or 13 => ["COMMIT"],
            14 => ["ROLLBACK"],
            15 => [$"SAVEPOINT {savepoint}"],
            16 => [$"RELEASE {savepoint.ToUpperInvariant()}"],
            17 => [$"ROLLBACK TO {savepoint}"],
            18 when !isUnit =>
            [
                child,
                "PRAGMA foreign_keys=OFF",
                "REPLACE INTO p SELECT max(id), 0 FROM p HAVING count(*)",
                "PRAGMA foreign_keys=ON",
            ],
            19 =>
            [
                "BEGIN",
                "PRAGMA defer_foreign_keys=ON",
                $"INSERT INTO c VALUES ({100 + step}, {id})",
                insert,
                "COMMIT",
            ],
            20 =>
            [
                "PRAGMA query_only=ON",
                $"DELETE FROM log WHERE id = {step}",
                "PRAGMA query_only=OFF",
                "DELETE FROM log WHERE 0",
            ],
            23 or 24 =>
            [
                "CREATE TEMP TABLE IF NOT EXISTS parked(id INTEGER PRIMARY KEY, n)",
                $"REPLACE INTO parked SELECT * FROM p WHERE id >= {id}",
            ],
            25 => ["INSERT OR IGNORE INTO p SELECT * FROM parked"],
            26 => ["SELECT concat('t', group_concat(id, ' ')) FROM parked"],
            27 => [random.Chance(500) ? "DROP TABLE parked" : "DROP TRIGGER noted"],
            28 => ["CREATE TEMP TRIGGER noted AFTER INSERT ON p BEGIN REPLACE INTO log VALUES (new.id, new.n); END"],
            29 => ["CREATE TEMP VIEW IF NOT EXISTS total AS SELECT concat('v', sum(n)) FROM p", "SELECT * FROM total"],
            _ => [$"SELECT {Counters}"],
        };
    }
}
