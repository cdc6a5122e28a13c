#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that a retry gets its stored result, and that no other request with the same key does.</summary>
public sealed class ReusedKeyTests
{
    private const string Insert = "INSERT INTO t VALUES (?)";
    private const string Count = "SELECT count(*) FROM t";

    private static readonly SqlRequest First = TestDatabase.Request(Insert, SqlValue.FromInteger(1));
    private static readonly SqlRequest Other = TestDatabase.Request(Insert, SqlValue.FromInteger(2));

    [Fact]
    public void Every_node_tells_a_retry_from_another_request_after_a_snapshot_and_a_restart() =>
        HostCluster.Play(static async cluster =>
        {
            cluster.World.TrailingEntries = 0;
            (SqliteDatabase shop, WriteOptions key) = await StartAsync(cluster, "a", "b", "c");
            await cluster.StopAsync("c");
            LogIndex index = (await shop.ExecuteAsync(First, key)).Index;
            await shop.Group.TakeSnapshotAsync();

            await cluster.StartAsync("c");
            await cluster.StopAsync("b");
            await cluster.StartAsync("b");

            foreach (string node in (string[])["a", "c", "b"])
            {
                await cluster.WaitAsync(5);
                if (shop.Group.Leader != cluster.World.Nodes[node].Id)
                {
                    await shop.Group.TransferLeadershipAsync(cluster.World.Nodes[node].Id);
                }

                await AssertRefusedAsync(shop.ExecuteAsync(Other, key));
                Assert.Equal(index, (await shop.ExecuteAsync(First, key)).Index);
            }

            Assert.Equal("1", await HostCluster.ReadAsync(shop, Count));
        });

    [Fact]
    public void Of_two_concurrent_requests_with_one_key_only_the_first_is_acknowledged() =>
        Play(
            static async (shop, key) =>
            {
                Task<SqlWritten> first = shop.ExecuteAsync(First, key).AsTask();

                await AssertRefusedAsync(shop.ExecuteAsync(Other, key));

                Assert.Null((await first).Answer.FirstFailure);
                Assert.Equal("1", await HostCluster.ReadAsync(shop, "SELECT a FROM t"));
            }
        );

    [Fact]
    public void A_retry_gets_the_result_of_an_attempt_under_rule_set_7() =>
        HostCluster.Play(static async cluster =>
        {
            cluster.Options = static options => options with { Rules = RuleSets.Seventh };
            (SqliteDatabase shop, WriteOptions key) = await StartAsync(cluster, "a");
            LogIndex index = (await shop.ExecuteAsync(First, key with { RequestDigest = 77 })).Index;
            Assert.Equal(index, (await shop.ExecuteAsync(Other, key)).Index);

            cluster.Options = static options => options;
            await cluster.StopAsync("a");
            await cluster.StartAsync("a");
            await cluster.WaitAsync(10);
            shop = (await cluster.ResolveAsync("a", "shop"))!.Database;
            Assert.Equal(8, shop.Machine.SqlRulesVersion);

            Assert.Equal(index, (await shop.ExecuteAsync(First, key)).Index);
            await shop.ExecuteAsync(First, key with { Sequence = 2 });
            await AssertRefusedAsync(shop.ExecuteAsync(Other, key with { Sequence = 2 }));
        });

    [Fact]
    public void A_request_in_parts_and_an_upload_are_compared_through_a_follower() =>
        HostCluster.Play(static async cluster =>
        {
            (_, WriteOptions key) = await StartAsync(cluster, "a", "b", "c");
            SqliteDatabase[] nodes =
            [
                (await cluster.ResolveAsync("b", "shop"))!.Database,
                (await cluster.ResolveAsync("c", "shop"))!.Database,
            ];
            SqliteDatabase follower = nodes.First(static each => !each.Group.IsLeader);

            LogIndex parts = (await follower.ExecuteAsync(Large(1), key)).Index;
            LogIndex script = (await RunAsync(1)).Index;

            Assert.Equal(parts, (await follower.ExecuteAsync(Large(1), key)).Index);
            await AssertRefusedAsync(follower.ExecuteAsync(Large(2), key));
            Assert.Equal(script, (await RunAsync(1)).Index);
            await AssertRefusedAsync(RunAsync(2));
            Assert.Equal("2", await HostCluster.ReadAsync(follower, Count));

            static SqlRequest Large(int value) =>
                TestDatabase.Request($"{Insert} -- {new string('x', 1 << 20)}", SqlValue.FromInteger(value));

            async ValueTask<SqlWritten> RunAsync(int value)
            {
                using var sql = new MemoryStream(Encoding.UTF8.GetBytes($"INSERT INTO t VALUES ({value});"));
                return await follower.RunAsync(sql, 100_000, TimeSpan.FromMinutes(1), key with { Sequence = 2 });
            }
        });

    [Fact]
    public void A_result_that_was_too_large_to_store_is_not_attributed_to_another_request() =>
        Play(
            static async (shop, key) =>
            {
                await shop.ExecuteAsync(
                    TestDatabase.Request("SELECT zeroblob(300000)") with
                    {
                        AnswerBytesMax = 1 << 20,
                    },
                    key
                );

                await AssertRefusedAsync(shop.ExecuteAsync(Other, key));
            }
        );

    [Fact]
    public void A_second_run_of_a_transaction_is_a_retry_but_a_plain_write_is_not() =>
        Play(
            static async (shop, key) =>
            {
                LogIndex index = await CommitAsync(First);

                Assert.Equal(index, await CommitAsync(Other));
                await AssertRefusedAsync(shop.ExecuteAsync(Other, key));

                async Task<LogIndex> CommitAsync(SqlRequest request)
                {
                    await using SqlTransaction transaction = await shop.BeginAsync();
                    await transaction.ExecuteAsync(request);
                    return await transaction.CommitAsync(key);
                }
            }
        );

    [Fact]
    public void The_digest_ignores_what_can_differ_between_attempts()
    {
        SqlParameter[] named = [new("a", SqlValue.FromText("x")), new("b", SqlValue.FromReal(1.5))];
        var request = new SqlRequest([new SqlStatement("SELECT :a, :b", named)]);
        SqlRequest retry = new([
            new SqlStatement("SELECT :a, :b", [named[1], named[0], ApplicationParameter.Of("shop")]),
        ])
        {
            AllOrNothing = true,
            BindStrictly = true,
            TimeLimit = TimeSpan.FromMinutes(1),
            AnswerBytesMax = 1000,
            User = "ann",
            Connection = ConnectionState.Initial,
        };
        byte[] surplus = SqlWire.Encode(TestDatabase.Request("SELECT 1", SqlValue.Null) with { BindStrictly = true });

        Assert.Equal(DigestOf(request), RequestDigest.OfCommand(CommandSender.Anonymous.Wrap(SqlWire.Encode(retry))));
        Assert.Equal(
            RequestDigest.OfCommand(surplus),
            RequestDigest.OfCommand(SurplusPrecheck.RewriteCommand(surplus))
        );
    }

    [Fact]
    public void The_digest_covers_texts_values_names_row_counts_and_their_order()
    {
        (SqlValue one, SqlValue two) = (SqlValue.FromInteger(1), SqlValue.FromInteger(2));
        SqlStatement[][] requests =
        [
            [new("a")],
            [new("b")],
            [new("a"), new("a")],
            [new("a"), new("b")],
            [new("b"), new("a")],
            [new("a") { ExpectedRowCount = 0 }],
            [TestDatabase.Statement("a", one, two)],
            [TestDatabase.Statement("a", two, one)],
            [TestDatabase.Statement("a", SqlValue.FromText("1"))],
            [TestDatabase.Statement("a", SqlValue.FromBlob("1"u8.ToArray()))],
            [new("a", [new SqlParameter("x", one), new SqlParameter("y", two)])],
            [new("a", [new SqlParameter("x", two), new SqlParameter("y", one)])],
            [new("a", [new SqlParameter("x", one)]), new("a", [new SqlParameter("x", two)])],
            [new("a", [new SqlParameter("x", two)]), new("a", [new SqlParameter("x", one)])],
        ];

        ulong[] digests = [.. requests.Select(static each => DigestOf(new SqlRequest(each) { BindStrictly = false }))];

        Assert.Distinct(digests);

        // Sessions store digests, so a later release must compute the same ones.
        Assert.Equal(7447903682647628608UL, digests.Aggregate(static (all, each) => all ^ each));
    }

    private static ulong DigestOf(SqlRequest request) => RequestDigest.OfCommand(SqlWire.Encode(request));

    private static void Play(Func<SqliteDatabase, WriteOptions, Task> story) =>
        HostCluster.Play(async cluster =>
        {
            (SqliteDatabase shop, WriteOptions key) = await StartAsync(cluster, "a");
            await story(shop, key);
        });

    private static async Task<(SqliteDatabase, WriteOptions)> StartAsync(HostCluster cluster, params string[] nodes)
    {
        await cluster.StartAsync(nodes);
        SqliteDatabase shop = await cluster.CreateAsync("shop");
        Assert.Null(await HostCluster.WriteAsync(shop, "CREATE TABLE t(a)"));
        ulong session = await shop.Group.OpenSessionAsync(TimeSpan.FromHours(1));
        return (shop, new WriteOptions { Session = session, Sequence = 1 });
    }

    private static async Task AssertRefusedAsync(ValueTask<SqlWritten> write) =>
        Assert.Equal(RejectReason.KeyReused, (await Assert.ThrowsAsync<RejectedException>(write.AsTask)).Reason);
}
