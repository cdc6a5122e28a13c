using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Tests effects replication and the switch on full nodes, single-threaded and on virtual time.</summary>
public sealed class EffectsClusterTests
{
    private const string Count = ReplicaCluster.Count;
    private const string Create = "CREATE TABLE t(id INTEGER PRIMARY KEY, a DEFAULT (randomblob(100)))";
    private const string Insert = "INSERT INTO t DEFAULT VALUES";
    private const string Old = "state-0000000000000001.db";

    private static readonly CancellationToken None = CancellationToken.None;

    [Fact]
    [Trait("Tier", "All")]
    public void A_new_cluster_survives_leader_loss_and_a_restart_and_accepts_a_new_node() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("b", Create);
            await cluster.WriteAsync("c", Insert);
            await cluster.AssertIdenticalAsync("1");
            await SurviveAsync(cluster, rows: 1);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_switch_under_writes_loses_and_repeats_none_of_them() =>
        Play(ReplicationMode.Statements, static async cluster =>
        {
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("a", $"{Create}; INSERT INTO t(a) VALUES (randomblob(500000))");
            int rows = 1;

            Task switching = cluster["b"].SwitchToEffectsAsync(None).AsTask();
            Task[] writers = [.. cluster.World.Nodes.Keys.Select(KeepWritingAsync)];
            await switching;
            foreach (Task writer in writers)
            {
                await writer;
            }

            Assert.InRange(rows, 4, int.MaxValue);
            await cluster.AssertIdenticalAsync($"{rows}");
            await cluster["c"].SwitchToEffectsAsync(None);
            await SurviveAsync(cluster, rows);

            async Task KeepWritingAsync(string name)
            {
                for (int after = 0; after < 3; after += switching.IsCompleted ? 1 : 0)
                {
                    await cluster.WriteAsync(name, Insert);
                    rows++;
                    await Task.Delay(TimeSpan.FromMilliseconds(5), cluster.World.World.Time, None);
                }
            }
        });

    [Fact]
    public void A_follower_serves_transactions_loads_vacuums_and_backups() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("a", $"{Create}; INSERT INTO t(a) VALUES (randomblob(20000))");
            SqliteDatabase follower = cluster["b"];
            Assert.False(follower.Group.IsLeader);

            // The transaction can't see the concurrent row, and must still not choose its rowid.
            await using SqlTransaction transaction = await follower.BeginAsync(
                LockCluster.Optimistic,
                cancellation: None
            );
            await cluster.WriteAsync("a", Insert);
            Assert.Equal("2", await cluster.ReadAsync("b", Count));
            SqlAnswer inserted = await transaction.ExecuteAsync(TestDatabase.Request(Insert), None);
            await transaction.CommitAsync(cancellation: None);
            Assert.Equal("changed 1 last 3", TestDatabase.Text(inserted));
            await cluster.AssertIdenticalAsync("3");

            using var backup = new MemoryStream();
            await follower.Machine.BackupAsync(backup, vacuum: false, None);
            long before = follower.Machine.DatabaseBytes;
            await cluster.WriteAsync("b", "DELETE FROM t");
            await cluster.WriteAsync("b", "VACUUM");
            await cluster.AssertIdenticalAsync("0");
            Assert.InRange(follower.Machine.DatabaseBytes, 1, before - 16_000);

            backup.Position = 0;
            SqlWritten loaded = await follower.LoadAsync(backup, TimeSpan.FromHours(1), null, None);
            Assert.Null(loaded.Answer.Refusal);
            await follower.InTransactionAsync(
                static each => each.ExecuteAsync(TestDatabase.Request(Insert), None),
                attemptsMax: 1,
                cancellation: None
            );
            await cluster.AssertIdenticalAsync("4");
        });

    [Fact]
    public void The_command_for_a_new_database_never_switches_an_existing_one() =>
        Play(ReplicationMode.Statements, static async cluster =>
        {
            await cluster.World.StartAsync("a");
            await cluster.WriteAsync("a", Create);
            cluster.Change = static (_, options) => options with { StatementRules = null };
            await cluster.World.StopAsync("a");
            await cluster.World.StartAsync("a");
            await cluster.World.StartAsync("b", "a");

            await cluster["b"].AgreeAsync(cancellation: None);
            await Assert.ThrowsAsync<RejectedException>(async () =>
                await cluster["b"]
                    .Group.WriteAsync(cluster["b"].Machine.SwitchCommand(onlyIfNew: true), cancellation: None)
            );

            await cluster.WriteAsync("b", Insert);
            Assert.Equal(ReplicationMode.Statements, cluster["a"].Machine.Replication);
        });

    [Fact]
    public void A_disk_without_space_for_a_snapshot_accepts_only_writes_that_free_space() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            // Enough under statement replication, which reserves 48 MiB.
            cluster.Change = static (_, options) => options with { FreeBytes = static () => 100 << 20 };
            await cluster.World.StartAsync("a");
            await cluster["a"].AgreeAsync(cancellation: None);

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(async () =>
                await cluster["a"].ExecuteAsync(TestDatabase.Request(Create), default, None)
            );

            Assert.Equal(RejectReason.DiskFull, full.Reason);
            await cluster.WriteAsync("a", "DROP TABLE IF EXISTS t");
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("down", "is unreachable")]
    [InlineData("full", "of free disk space")]
    [InlineData("diverged", "differ after entry")]
    public void The_switch_is_refused_unless_every_member_is_ready(string obstacle, string message) =>
        Play(ReplicationMode.Statements, async cluster =>
        {
            cluster.Change = (name, options) =>
                (obstacle, name) is ("full", "c")
                    ? options with
                    {
                        FreeBytes = static () => (48 << 20) + 4096,
                    }
                    : options;
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("a", Create);
            Assert.Equal("0", await cluster.ReadAsync("c", Count));
            if (obstacle == "down")
            {
                await cluster.World.StopAsync("c");
            }
            else if (obstacle == "diverged")
            {
                var batch = new CommandBatch();
                batch.Add(SqlWire.Encode(TestDatabase.Request(Insert)), new AppliedAt(default, TestDatabase.Start, 1));
                await cluster["c"].Machine.ApplyAsync(batch);
            }

            InvalidOperationException refusal = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
                await cluster["b"].SwitchToEffectsAsync(None)
            );

            Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
            await cluster.WriteAsync("b", Insert);
            Assert.Equal(ReplicationMode.Statements, cluster["a"].Machine.Replication);
        });

    [Fact]
    public void The_switch_is_refused_if_a_member_has_a_wrapped_state_machine() =>
        Play(ReplicationMode.Statements, static async cluster =>
        {
            cluster.Wrapped = "c";
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("a", Create);

            InvalidOperationException refusal = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
                await cluster["b"].SwitchToEffectsAsync(None)
            );

            Assert.Contains("without a wrapper", refusal.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void A_new_cluster_whose_leader_has_no_executor_agrees_on_statements() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            cluster.Wrapped = "a";
            await cluster.World.StartThreeAsync();

            await cluster.WriteAsync("b", Create);

            Assert.Equal("0", await cluster.ReadAsync("b", Count));
            Assert.Equal(ReplicationMode.Statements, cluster["b"].Machine.Replication);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Witnesses_and_learners_follow_the_switch() => Play(ReplicationMode.Statements, static async cluster =>
        {
            MemoryCluster world = cluster.World;
            world.Configure = static (name, options) =>
                options.JoinAs =
                    name == "w" ? MemberKind.Witness
                    : name == "l" ? MemberKind.Learner
                    : MemberKind.Voter;
            await world.StartAsync("a");
            foreach (string name in (string[])["b", "w", "l"])
            {
                await world.StartAsync(name, "a");
            }

            await cluster.WriteAsync("a", $"{Create}; INSERT INTO t(a) VALUES (randomblob(300000))");
            await cluster["l"].SwitchToEffectsAsync(None);
            await world.Nodes["w"].Group().TakeSnapshotAsync();
            await world.StopAsync("w");
            await world.StartAsync("w", "a");

            // The remaining voter needs the witness for a quorum.
            Assert.Equal("1", await cluster.ReadAsync("b", Count));
            world.Silence("a");
            await world.StopAsync("a");
            await cluster.WriteAsync("l", Insert);

            Assert.Null(world.Nodes["w"].Group().Halted);
            await world.StartAsync("a", "b");
            await world.StopAsync("w");
            await cluster.AssertIdenticalAsync("2");
        });

    [Fact]
    public void After_the_switch_every_idle_node_takes_a_snapshot_and_deletes_the_old_file() =>
        Play(ReplicationMode.Statements, static async cluster =>
        {
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("a", Create);

            await cluster["a"].SwitchToEffectsAsync(None);

            await Task.Delay(TimeSpan.FromSeconds(1), cluster.World.World.Time, None);
            foreach (string name in cluster.World.Nodes.Keys)
            {
                Assert.NotEqual(EntryId.Zero, (await cluster[name].Group.StatusAsync()).LastSnapshot);
                Assert.DoesNotContain(Old, cluster.DiskOf(name).VisibleFiles);
            }
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_new_database_keeps_no_old_file_and_a_snapshot_of_an_idle_node_compacts_the_log() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            await cluster.World.StartAsync("a");
            await cluster.WriteAsync("a", Create);
            LogIndex switched = cluster["a"].Machine.Durable;
            for (int i = 0; i < 40; i++)
            {
                await cluster.WriteAsync("a", "INSERT INTO t(a) VALUES (randomblob(100000))");
            }

            Assert.Equal(switched, cluster["a"].Machine.Durable);
            Assert.Single(cluster.DiskOf("a").VisibleFiles, static name =>
                Generations.IsStateFile(name) && name.EndsWith(".db", StringComparison.Ordinal)
            );
            await cluster["a"].Group.TakeSnapshotAsync();

            Assert.True((await cluster["a"].Group.StatusAsync()).Raft!.LogStart.Index > switched + 10);
        });

    [Fact]
    public void An_idle_node_halts_when_its_store_fails_and_recovers_at_the_next_start() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            await cluster.World.StartAsync("a");
            await cluster.WriteAsync("a", $"{Create}; {Insert}");
            await cluster["a"].Group.TakeSnapshotAsync();
            SimulatedDisk disk = cluster.DiskOf("a");
            string file = disk.VisibleFiles.Single(static path =>
                path.StartsWith("pages/base-", StringComparison.Ordinal)
                && path.EndsWith(".db", StringComparison.Ordinal)
            );
            disk.FlipBit(file, 5000, 0);
            disk.EvictCache();

            cluster["a"].Machine.CheckIntegrity();

            await cluster.World.World.UntilAsync(() => cluster["a"].Group.Halted is not null, "the node has halted");
            await cluster.World.StopAsync("a");
            await cluster.World.StartAsync("a");
            await cluster.AssertIdenticalAsync("1");
        });

    [Fact]
    public void A_transaction_whose_pin_is_canceled_fails_without_effect() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            cluster.Change = static (_, options) => options with { RetainedBytesMax = 50_000 };
            await cluster.World.StartAsync("a");
            await cluster.WriteAsync("a", $"{Create}; CREATE TABLE unread(a)");
            await using SqlTransaction transaction = await cluster["a"]
                .BeginAsync(LockCluster.Optimistic, cancellation: None);
            await transaction.ExecuteAsync(TestDatabase.Request(Insert), None);
            for (int rows = 1; rows <= 2; rows++)
            {
                await cluster.WriteAsync("a", $"INSERT INTO t VALUES ({rows * 5}, randomblob(100000))");
                Assert.Equal($"{rows}", await cluster.ReadAsync("a", Count));
            }

            await Assert.ThrowsAnyAsync<GraftException>(async () =>
                await transaction.ExecuteAsync(TestDatabase.Request("SELECT * FROM unread"), None)
            );

            await cluster["a"]
                .InTransactionAsync(
                    static each => each.ExecuteAsync(TestDatabase.Request(Insert), None),
                    attemptsMax: 1,
                    cancellation: None
                );
            Assert.Equal("5\n10\n11", await cluster.ReadAsync("a", "SELECT id FROM t"));
        });

    [Fact]
    public void The_space_for_folding_the_journal_does_not_count_as_free() =>
        Play(ReplicationMode.Effects, static async cluster =>
        {
            // Beyond the reserve, there is space for a snapshot of the rows below, but not for their fold as well.
            cluster.Change = static (_, options) => options with { FreeBytes = static () => (256 << 20) + 300_000 };
            await cluster.World.StartAsync("a");
            await cluster.WriteAsync("a", $"{Create}; INSERT INTO t(a) VALUES (randomblob(200000))");
            Assert.Equal("1", await cluster.ReadAsync("a", Count));

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(async () =>
                await cluster["a"].ExecuteAsync(TestDatabase.Request(Insert), default, None)
            );

            Assert.Equal(RejectReason.DiskFull, full.Reason);
            await cluster.WriteAsync("a", "DELETE FROM t");
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_large_load_survives_a_leader_change_and_leaves_nothing_behind_if_it_is_canceled(bool cancels) =>
        Play(ReplicationMode.Effects, async cluster =>
        {
            cluster.Change = static (_, options) => options with { WalBytesMax = 1 << 20 };
            cluster.World.Configure = static (_, options) =>
                (options.SegmentBytes, options.LogCacheBytes, options.CommandBytesMax) = (3 << 20, 5 << 20, 600_000);
            await cluster.World.StartThreeAsync();
            await cluster.WriteAsync("a", $"{Create}; INSERT INTO t(a) VALUES (zeroblob(2500000))");
            await cluster.AssertIdenticalAsync("1");
            using var backup = new MemoryStream();
            await cluster["a"].Machine.BackupAsync(backup, vacuum: false, None);
            await cluster.WriteAsync("a", "DELETE FROM t");
            await cluster.WriteAsync("a", "VACUUM");
            Task? transfer = null;
            var progress = new OnProgress(() =>
                transfer ??= cancels
                    ? throw new OperationCanceledException()
                    : cluster["a"].Group.TransferLeadershipAsync(cancellation: None)
            );
            backup.Position = 0;

            Task load = cluster["b"].LoadAsync(backup, TimeSpan.FromHours(1), progress, None).AsTask();
            await (cancels ? Assert.ThrowsAsync<OperationCanceledException>(() => load) : load);
            await cluster.World.World.DelayAsync(TimeSpan.FromSeconds(301));

            await cluster.AssertIdenticalAsync(cancels ? "0" : "1");
            Assert.Equal(cancels, cluster["a"].Group.IsLeader);
            Assert.Equal(cancels, cluster["a"].Machine.DatabaseBytes < 100_000);
            Assert.DoesNotContain(cluster.DiskOf("a").ListFiles(""), static name =>
                name.StartsWith("image-", StringComparison.Ordinal)
            );
        });

    private static async Task SurviveAsync(ReplicaCluster cluster, int rows)
    {
        MemoryCluster world = cluster.World;
        string leader = world.Nodes.Single(static node => node.Value.Group().IsLeader).Key;
        string[] others = [.. world.Nodes.Keys.Where(name => name != leader)];
        world.Silence(leader);
        await world.StopAsync(leader);
        for (int i = 0; i < 10; i++)
        {
            await cluster.WriteAsync(others[i % 2], Insert);
        }

        await world.StartAsync(leader, others);
        await cluster.AssertIdenticalAsync($"{rows + 10}");

        foreach (GraftNode node in world.Nodes.Values)
        {
            await node.Group().TakeSnapshotAsync();
        }

        await world.StartAsync("d", others);
        await cluster.WriteAsync("d", Insert);
        await cluster.AssertIdenticalAsync($"{rows + 11}");
        Assert.NotEqual(EntryId.Zero, (await cluster["d"].Group.StatusAsync()).LastSnapshot);
    }

    private static void Play(ReplicationMode mode, Func<ReplicaCluster, Task> story) =>
        MemoryCluster.Play(world => story(new ReplicaCluster(world, mode)));

    private sealed class OnProgress(Action action) : IProgress<long>
    {
        public void Report(long value) => action();
    }
}
