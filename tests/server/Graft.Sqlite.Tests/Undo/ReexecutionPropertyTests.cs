using Graft.Consensus;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Executes the log of generated requests and transactions again. The leader commits a transaction that holds the write
/// lock without a replay, and its connection has also run work that the log doesn't contain.
/// </summary>
public sealed class ReexecutionPropertyTests
{
    private static readonly string[] Stateful =
    [
        "SAVEPOINT p",
        "SAVEPOINT p",
        "ROLLBACK TO p",
        "RELEASE p",
        "PRAGMA recursive_triggers=ON",
        "PRAGMA recursive_triggers=OFF",
        "PRAGMA foreign_keys=OFF",
        "PRAGMA foreign_keys=ON",
        "PRAGMA ignore_check_constraints=ON",
        "PRAGMA ignore_check_constraints=OFF",
        "PRAGMA optimize",
        "CREATE TEMP TABLE q(x)",
        "INSERT INTO q SELECT x FROM s LIMIT 3",
        "INSERT INTO s(x) SELECT x FROM q LIMIT 3",
        "CREATE TEMP TRIGGER kept AFTER INSERT ON s BEGIN INSERT INTO q VALUES (changes()); END",
        "DROP TRIGGER kept",
        "DROP TABLE q",
        "INSERT INTO s(x, y) VALUES (uuid4(), uuid7())",
        "INSERT INTO s(x) VALUES (printf('%.9000c', 'x'))",
        "INSERT INTO f(f, rank) VALUES ('rank', 'bm25(9.0, 1.0)')",
        "INSERT INTO f(f, rank) VALUES ('pgsz', 64)",
        "INSERT INTO f(f, rank) VALUES ('automerge', 2)",
        "INSERT INTO f(f, rank) VALUES ('secure-delete', 1)",
        "INSERT INTO f(f) VALUES ('optimize')",
        "INSERT INTO g(g) VALUES ('automerge=2')",
        "INSERT INTO s(x) SELECT rank FROM f('one OR two') LIMIT 2",
        "CREATE TABLE e(id INTEGER PRIMARY KEY, v F32_BLOB(2)); CREATE INDEX near ON e(libsql_vector_idx(v))",
        "INSERT INTO e(v) VALUES (vector32(json_array(random() % 9, 1)))",
    ];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestTier.Size(4, 12, 400))];

    [Fact]
    public void A_commit_without_a_replay_has_the_result_of_its_replay() =>
        Audit("CREATE TABLE t(v)", static client => client.SucceedAsync("BEGIN", "INSERT INTO t VALUES (1)", "COMMIT"));

    [Theory]
    [InlineData(true, "BEGIN", "ROLLBACK")]
    [InlineData(false, "BEGIN", "ROLLBACK")]
    [InlineData(true, "BEGIN", "ROLLBACK TO p", "COMMIT")]
    public void A_full_text_setting_that_was_rolled_back_affects_no_later_write(bool locks, params string[] control) =>
        Audit(
            "CREATE TABLE best(id); CREATE VIRTUAL TABLE page USING fts5(title, body); "
                + "INSERT INTO page VALUES ('oak', 'x y'), ('x y', 'oak oak'), ('a', 'b'), ('a', 'b'), ('a', 'b')",
            async client =>
            {
                const string Store = "INSERT INTO best SELECT rowid FROM page('oak') ORDER BY rank LIMIT 1";
                client.TakesWriteLock = locks;
                await client.SucceedAsync([
                    control[0],
                    "SAVEPOINT p",
                    "INSERT INTO page(page, rank) VALUES ('rank', 'bm25(100.0, 1.0)')",
                    .. control[1..],
                ]);

                await client.SucceedAsync("BEGIN", Store, "COMMIT", Store);

                Assert.Equal("2\n2", await client.RunAsync("SELECT id FROM best"));
            }
        );

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void Every_logged_write_has_the_same_result_and_pages_again(int seed) =>
        Audit(ScriptDraws.Schema, async (client, audit) =>
        {
            var random = new SeededRandom((ulong)seed);
            var draws = new ScriptDraws(random);
            var script = new List<string>();
            client.IsRemote = seed % 2 == 0;
            if (seed % 3 == 0)
            {
                await client.Database.SetChangeRetentionAsync(
                    ChangeRetention.Default,
                    cancellation: CancellationToken.None
                );
            }

            if (seed % 4 == 0)
            {
                AccountRights rights = AccountRights.None.Change("write", isGranted: true)!;
                await ConfigureAsync(client, SqlWire.Encode(new AccountChange.Put(0, "ada", rights, null)));
                client.User = "ada";
            }

            if (seed % 4 == 1)
            {
                await ConfigureAsync(client, ClusterSetting.WriteTimeLimit.EncodeCommand(TimeSpan.FromMinutes(1)));
            }

            while (script.Count < 300 || client.InTransaction)
            {
                script.Add(Draw(random, draws, client.InTransaction));
                await client.RunAsync(script[^1]);
                if (audit.Miss is { } miss)
                {
                    Assert.Fail($"{string.Join(";\n", script)}\n{miss}");
                }
            }
        });

    private static void Audit(string schema, Func<StateClient, Task> scenario) =>
        Audit(schema, (client, _) => scenario(client));

    private static void Audit(string schema, Func<StateClient, ReexecutionAudit, Task> scenario)
    {
        var audit = new ReexecutionAudit();

        StateClient.Play(
            schema,
            client =>
            {
                client.TakesWriteLock = true;
                return scenario(client, audit);
            },
            audit
        );

        Assert.Null(audit.Miss);
        Assert.InRange(audit.Entries, 2, int.MaxValue);
    }

    private static async Task ConfigureAsync(StateClient client, byte[] command)
    {
        WriteResult written = await client.Database.Group.WriteAsync(command, default, CancellationToken.None);
        Assert.Null(SqlAnswerCodec.FindFailure(written.Answer));
    }

    private static string Draw(SeededRandom random, ScriptDraws draws, bool inTransaction)
    {
        if (random.Chance(inTransaction ? 200 : 400))
        {
            return !inTransaction ? "BEGIN"
                : random.Chance(750) ? "COMMIT"
                : "ROLLBACK";
        }

        // The client ends its transactions itself, and expects a result from each request.
        string sql = random.Chance(300)
            ? Stateful[random.Next(0, Stateful.Length - 1)]
            : draws.Request().Statements[^1].Sql;
        return sql is "BEGIN" or "COMMIT" or "ROLLBACK" || !char.IsLetter(sql[0])
            ? Draw(random, draws, inTransaction)
            : sql;
    }
}
