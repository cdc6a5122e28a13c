using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the automatic conversion of old databases and its gate, on full nodes and virtual time.</summary>
public sealed class ConversionTests
{
    private const string Create = "CREATE TABLE t(id INTEGER PRIMARY KEY, a DEFAULT (randomblob(100)))";
    private const string Insert = "INSERT INTO t DEFAULT VALUES";

    // Rules 2 compute different keys for the two rows, and later rules compute the same key.
    private const string StaleUniqueIndex =
        "CREATE TABLE u(n, a); CREATE UNIQUE INDEX stale ON u(CASE WHEN substr(a, -6000) = a THEN 0 ELSE n END); "
        + "INSERT INTO u VALUES (1, 'x'), (2, 'y')";

    private static readonly CancellationToken None = CancellationToken.None;

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(7)]
    public void A_database_is_converted_under_writes_and_gets_the_newest_rules_only_afterwards(int rules) =>
        Play(RuleSets.All[rules - 1], static async old =>
        {
            await old.ReleaseAsync();
            int rows = 0;
            while (old.Machines.Any(static each => each.SqlRulesVersion < RuleSets.Newest.Number))
            {
                await old.Cluster.WriteAsync(rows++ % 2 == 0 ? "a" : "b", Insert);
                await old.PassAsync(0.05);
                Assert.InRange(rows, 1, 400);
                Assert.DoesNotContain(old.Machines, static each =>
                    each is { Replication: ReplicationMode.Statements, SqlRulesVersion: > 7 }
                );
            }

            await old.CommitAsync("c");
            await old.Cluster.AssertIdenticalAsync($"{rows + 1}");
        });

    [Fact]
    public void A_transaction_waits_for_a_conversion_that_nothing_blocks() => Play(RuleSets.Third, static async old =>
        {
            await old.ReleaseAsync(keepsAgreed: false);

            await old.CommitAsync("b");

            await old.Cluster.AssertIdenticalAsync("1");
        });

    [Fact]
    public void While_a_member_is_down_the_rules_are_raised_and_the_gate_names_the_member() =>
        Play(RuleSets.Third, static async old =>
        {
            await old.Cluster.World.StopAsync("c");
            await old.ReleaseAsync();
            await old.PassAsync(60);

            foreach (string name in (string[])["a", "b"])
            {
                SqliteDatabase database = old.Cluster[name];
                SqlRequest carrying = TestDatabase.Request(Insert) with { Connection = ConnectionState.Initial };
                Exception[] refusals =
                [
                    await Assert.ThrowsAsync<RejectedException>(() => old.CommitAsync(name)),
                    await Assert.ThrowsAsync<RejectedException>(async () =>
                        await database.ExecuteAsync(carrying, default, None)
                    ),
                    await Assert.ThrowsAsync<RejectedException>(async () =>
                        await database.Group.WriteAsync(SqlWire.Encode(carrying), default, None)
                    ),
                    await Assert.ThrowsAsync<InvalidOperationException>(async () =>
                        await database.SetClusterSettingAsync(ClusterSetting.WriteLock, default, default, None)
                    ),
                    await Assert.ThrowsAsync<InvalidOperationException>(async () =>
                        await database.SetChangeRetentionAsync(null, default, None)
                    ),
                ];

                Assert.All(refusals, static each =>
                    Assert.Matches("has been converted: .* is unreachable .* repair or remove", each.Message)
                );
                Assert.Equal(
                    (ReplicationMode.Statements, 7),
                    (database.Machine.Replication, database.Machine.SqlRulesVersion)
                );
                await old.Cluster.WriteAsync(name, Insert);
            }

            await old.Cluster.World.StartAsync("c", "a");
            await old.PassAsync(15);
            await old.CommitAsync("b");
            await old.Cluster.AssertIdenticalAsync("3");
        });

    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    public void Transactions_continue_under_effects_while_the_leader_leaves_the_rules_unchanged(int rules) =>
        MemoryCluster.Play(async world =>
        {
            using var old = new OldCluster(new ReplicaCluster(world, ReplicationMode.Effects));
            old.Cluster.Change = (_, options) => options with { Rules = RuleSets.All[rules - 1] };
            await world.StartThreeAsync();
            await old.Cluster.WriteAsync("a", Create);
            old.Cluster.Change = static (_, options) => options with { HoldsConversion = true };
            foreach (string name in (string[])["b", "c", "a"])
            {
                await world.StopAsync(name);
                await world.StartAsync(name, name == "a" ? "b" : "a");
                await old.PassAsync(5);
            }

            SqlRequest carrying = TestDatabase.Request(Insert) with { Connection = ConnectionState.Initial };
            foreach (string name in (string[])["a", "b", "c"])
            {
                await old.CommitAsync(name);
                await old.Cluster[name].ExecuteAsync(carrying, default, None);
            }

            Assert.All(old.Machines, each =>
                Assert.Equal((true, rules), (each.Conversion.IsPending, each.SqlRulesVersion))
            );
            await old.Cluster.AssertIdenticalAsync("6");
        });

    [Fact]
    public void The_retry_of_a_write_that_passed_no_gate_gets_its_result() => Play(RuleSets.Seventh, static async old =>
        {
            SqliteDatabase leader = old.Cluster["a"];
            SqlRequest carrying = TestDatabase.Request(Insert) with { Connection = ConnectionState.Initial };
            var numbered = new WriteOptions
            {
                Session = await leader.Group.OpenSessionAsync(TimeSpan.FromHours(1)),
                Sequence = 1,
            };
            WriteResult first = await leader.Group.WriteCheckedAsync(SqlWire.Encode(carrying), numbered, None);

            SqlWritten retried = await leader.ExecuteAsync(carrying, numbered, None);
            SqlWritten forwarded = await old.Cluster["b"].ExecuteAsync(carrying, numbered, None);

            Assert.Equal((first.Index, first.Index), (retried.Index, forwarded.Index));
            Assert.Equal("1", await old.Cluster.ReadAsync("a", ReplicaCluster.Count));
        });

    [Fact]
    public void A_step_that_fails_is_repeated_ever_more_rarely_and_at_once_on_request() =>
        Play(RuleSets.Second, static async old =>
        {
            await old.Cluster.WriteAsync("a", StaleUniqueIndex);
            await old.ReleaseAsync();
            await old.PassAsync(60);
            ulong before = old.Cluster["a"].Group.Applied.Value;

            await old.PassAsync(120);

            // The attempts come after 0, 10, 50 and 210 seconds.
            Assert.Equal(before, old.Cluster["a"].Group.Applied.Value);
            Assert.All(old.Machines, static each =>
                Assert.Matches("UNIQUE.* drop the index.*replication=effects", each.Conversion.Obstacle)
            );
            await old.Cluster.WriteAsync("b", "DROP INDEX stale");
            await old.Cluster["b"].SwitchToEffectsAsync(None);
            await old.CommitAsync("b");
            await old.Cluster.AssertIdenticalAsync("1");
        });

    [Fact]
    public void A_member_with_other_settings_does_not_block_the_conversion_and_is_named_for_the_newest_rules() =>
        Play(RuleSets.Sixth, static async old =>
        {
            Func<string, SqliteOptions, SqliteOptions> change = old.Cluster.Change;
            old.Cluster.Change = (name, options) => change(name, options) with { ForeignKeys = false };
            await old.Cluster.World.StopAsync("c");
            await old.Cluster.World.StartAsync("c", "a");

            await old.ReleaseAsync();
            await old.PassAsync(15);

            await old.CommitAsync("c");
            SqliteDatabase leader = old.Cluster["a"];
            Assert.Equal((7, true), (leader.Machine.SqlRulesVersion, leader.Machine.EnforcesForeignKeys));
            Assert.Contains(
                $"(2 of 3 are ready); {old.Cluster.World.Nodes["c"].Id} was started with",
                leader.Machine.ExplainLibrary(leader.Group.Members),
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void A_new_database_with_a_wrapped_state_machine_keeps_plain_writes_under_rules_7() =>
        MemoryCluster.Play(static async world =>
        {
            using var old = new OldCluster(new ReplicaCluster(world, ReplicationMode.Effects) { Wrapped = "a" });
            await world.StartAsync("a");
            await old.ReleaseAsync();

            await old.Cluster.WriteAsync("a", $"{Create}; {Insert}");
            await old.PassAsync(10);

            SqliteDatabase database = old.Cluster["a"];
            RejectedException refusal = await Assert.ThrowsAsync<RejectedException>(() => old.CommitAsync("a"));
            Assert.Contains("wraps SqliteStateMachine", refusal.Message, StringComparison.Ordinal);
            await database.SetDropTableCascadeAsync(isOn: true, default, None);
            Assert.Equal("1", await old.Cluster.ReadAsync("a", ReplicaCluster.Count));
            Assert.Equal(
                (ReplicationMode.Statements, 7),
                (database.Machine.Replication, database.Machine.SqlRulesVersion)
            );
        });

    [Fact]
    public void Named_databases_with_old_rules_are_converted_too() =>
        HostCluster.Play(static async cluster =>
        {
            cluster.Options = static options => options with { Rules = RuleSets.Sixth };
            await cluster.StartAsync("a");
            await cluster.CreateAsync("shop");
            await cluster.CreateAsync("blog");
            await cluster.StopAsync("a");
            cluster.Options = static options => options;

            await cluster.StartAsync("a");
            await cluster.WaitAsync(seconds: 15);

            // Only the named databases have the loop that activates the newest rules.
            Assert.Equal([7, 8, 8], cluster["a"].All.Select(static each => each.Machine.SqlRulesVersion).Order());
        });

    [Fact]
    public async Task Statements_can_be_configured_only_for_a_directory_that_has_data()
    {
        DirectoryInfo root = Directory.CreateDirectory(TestDatabase.NewRoot());
        var options = new SqliteOptions { Directory = root.FullName, Replication = ReplicationMode.Statements };
        try
        {
            ArgumentException refusal = Assert.Throws<ArgumentException>(() => new SqliteStateMachine(options));
            root.CreateSubdirectory($"{GraftNode.DefaultGroup}");
            await using var accepted = new SqliteStateMachine(options);

            Assert.Contains("Remove the setting", refusal.Message, StringComparison.Ordinal);
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }

    // Plays a story on three nodes whose database replicates statements, and has the empty table t.
    private static void Play(SqlRules rules, Func<OldCluster, Task> story) =>
        MemoryCluster.Play(async world =>
        {
            using var old = new OldCluster(new ReplicaCluster(world, ReplicationMode.Statements));
            old.Cluster.Change = (_, options) => options with { StatementRules = rules };
            await world.StartThreeAsync();
            await old.Cluster.WriteAsync("a", Create);
            await story(old);
        });

    private sealed class OldCluster(ReplicaCluster cluster) : IDisposable
    {
        private readonly CancellationTokenSource _end = new();

        internal ReplicaCluster Cluster => cluster;

        internal IEnumerable<SqliteStateMachine> Machines =>
            cluster.World.Nodes.Keys.Select(name => cluster[name].Machine);

        public void Dispose()
        {
            _end.Cancel();
            _end.Dispose();
        }

        /// <summary>Lets the running nodes convert the database, and by default also offer their engines.</summary>
        internal async Task ReleaseAsync(bool keepsAgreed = true)
        {
            foreach (string name in cluster.World.Nodes.Keys)
            {
                SqliteDatabase database = cluster[name];
                await database.Group.WaitAsync(ReadConsistency.Linearizable, default, None);
                database.Machine.Conversion.IsHeld = false;
                _ = keepsAgreed ? database.KeepAgreedAsync(_end.Token) : Task.CompletedTask;
            }
        }

        internal Task PassAsync(double seconds) => cluster.World.World.DelayAsync(TimeSpan.FromSeconds(seconds));

        internal async Task CommitAsync(string name) =>
            await cluster[name]
                .InTransactionAsync(
                    static each => each.ExecuteAsync(TestDatabase.Request(Insert), None),
                    attemptsMax: 1,
                    cancellation: None
                );
    }
}
