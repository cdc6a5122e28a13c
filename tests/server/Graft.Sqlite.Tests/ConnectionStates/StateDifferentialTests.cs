using Graft.Swarm;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Compares connections that consist of a <see cref="ConnectionState"/> with plain SQLite's.</summary>
public sealed class StateDifferentialTests
{
    private const string Schema =
        "CREATE TABLE m(id INTEGER PRIMARY KEY, v UNIQUE); CREATE TABLE log(v); CREATE TABLE hidden(v); "
        + "CREATE TRIGGER gone AFTER DELETE ON m BEGIN INSERT INTO log VALUES (old.v); END";

    private const string Counters = "SELECT last_insert_rowid(), changes(), total_changes()";

    private static readonly string[] Tables = ["m", "ta", "tb", "tc", "\"t\"\"d\"", "hidden"];

    private static readonly string[] Values =
    [
        "1",
        "2",
        "-7",
        "NULL",
        "1.5",
        "'3'",
        "x'00ff'",
        "''",
        "CAST(x'ff0061' AS TEXT)",
        "9e999",
        "printf('%.5000c', 'x')",
        "last_insert_rowid()",
        "changes()",
        "total_changes()",
    ];

    private static readonly string[] Definitions =
    [
        "CREATE TEMP TABLE ta(id INTEGER PRIMARY KEY AUTOINCREMENT, v CHECK (v IS NOT 2))",
        "CREATE TABLE IF NOT EXISTS temp.tb(v TEXT PRIMARY KEY, n AS (length(v)) STORED, k AS (n + 1)) WITHOUT ROWID",
        "CREATE TEMP TABLE tc AS SELECT v FROM m",
        "create temporary table \"t\"\"d\" (rowid DEFAULT 4, v REAL)",
        "CREATE TEMP TABLE hidden(v)",
        "CREATE UNIQUE INDEX ix ON tc(v) WHERE v > 1",
        "CREATE TEMP VIEW tv AS SELECT v FROM ta UNION ALL SELECT v FROM m",
        "CREATE TEMP TRIGGER keep BEFORE DELETE ON m BEGIN INSERT INTO hidden VALUES (old.v); END",
        "CREATE TEMP TRIGGER again AFTER INSERT ON tc WHEN new.v < 3 BEGIN INSERT INTO tc(v) VALUES (new.v + 1); END",
    ];

    // # stands for a table, and ? for a value.
    private static readonly string[] Changes =
    [
        "INSERT INTO #(v) VALUES (?)",
        "INSERT INTO #(v) VALUES (?), (?) RETURNING quote(v)",
        "INSERT OR REPLACE INTO #(v) VALUES (?)",
        "INSERT OR FAIL INTO #(v) VALUES (?), (?)",
        "INSERT OR ROLLBACK INTO #(v) VALUES (?)",
        "INSERT OR IGNORE INTO #(v) SELECT v FROM # ORDER BY 1 LIMIT 3",
        "INSERT INTO #(v) VALUES (abs(-9223372036854775807 - 1))",
        "UPDATE # SET v = ? WHERE v > ?",
        "DELETE FROM # WHERE v < ?",
        "SELECT _rowid_, * FROM # ORDER BY 1",
    ];

    private static readonly string[] Others =
    [
        "DROP TABLE IF EXISTS temp.#",
        "DROP TRIGGER keep",
        "DROP VIEW tv",
        "ALTER TABLE tc ADD COLUMN added DEFAULT 'new'",
        "PRAGMA recursive_triggers=ON",
        "PRAGMA recursive_triggers=OFF",
        "PRAGMA legacy_alter_table=ON",
        "SELECT * FROM pragma_recursive_triggers, pragma_legacy_alter_table",
        "SELECT * FROM tv",
        "SELECT type, name, tbl_name, sql FROM sqlite_temp_master WHERE name <> 'sqlite_sequence' ORDER BY 2",
    ];

    private readonly ReexecutionAudit _audit = new();

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestTier.Size(4, 12, 40))];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void Results_errors_and_contents_match(int seed) =>
        StateClient.Play(
            Schema,
            async client =>
            {
                var random = new Random(seed);
                using var plain = SqliteConnection.Open(
                    SqliteLibrary.Load(null),
                    ":memory:",
                    OpenFlags.ReadWrite,
                    vfs: null
                );
                plain.Execute($"PRAGMA foreign_keys=ON; {Schema}");
                (client.IsRemote, client.TakesWriteLock) = (seed % 2 == 0, seed % 4 >= 2);
                var other = new StateClient(client.Database);
                var script = new List<string>();

                for (int step = 0; step < 120; step++)
                {
                    await CompareAsync(Draw(random, step, client.InTransaction));
                    await CompareAsync(Counters);
                    Assert.Equal(
                        "0|0|0|0|0",
                        await other.RunAsync(
                            $"{Counters}, (SELECT count(*) FROM sqlite_temp_master), * FROM pragma_recursive_triggers"
                        )
                    );
                }

                foreach (string table in Tables.Concat(["log", "main.hidden"]))
                {
                    await CompareAsync($"SELECT * FROM {table}");
                }

                async Task CompareAsync(string sql)
                {
                    script.Add(sql);
                    (string expected, string actual) = (Run(plain, sql), await client.RunAsync(sql));
                    if (expected != actual || plain.IsAutocommit == client.InTransaction || _audit.Miss is not null)
                    {
                        Assert.Fail(
                            $"{string.Join(";\n", script.Where(static each => each != Counters))}\n"
                                + $"SQLite: {expected}\nGraft: {actual}\n{_audit.Miss}"
                        );
                    }
                }
            },
            _audit
        );

    private static string Draw(Random random, int step, bool inTransaction)
    {
        string sql = (step < 10 ? 0 : random.Next(12)) switch
        {
            0 => Pick(Definitions),
            1 or 2 => Pick(Others),
            3 => inTransaction ? Pick("COMMIT", "COMMIT", "ROLLBACK") : "BEGIN",
            4 when inTransaction => Pick("SAVEPOINT s", "SAVEPOINT s", "ROLLBACK TO s", "RELEASE s"),
            _ => Pick(Changes),
        };
        return string.Concat(
            sql.Select(letter =>
                letter == '#' ? Pick(Tables)
                : letter == '?' ? Pick(Values)
                : $"{letter}"
            )
        );

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];
    }

    private static string Run(SqliteConnection plain, string sql)
    {
        int code = plain.TryPrepare(NameText.Bytes(sql), keep: false, out SqliteStatement? statement, out _);
        using (statement)
        {
            var rows = new List<string>();
            while (statement is not null && (code = statement.Step()) == ResultCode.Row)
            {
                rows.Add(string.Join('|', Enumerable.Range(0, statement.ColumnCount).Select(statement.Value)));
            }

            return code == ResultCode.Done ? string.Join('\n', rows) : $"error {code}: {plain.Message}";
        }
    }
}
