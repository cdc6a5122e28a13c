using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Storage;
using static Graft.Sqlite.Tests.HostCluster;

namespace Graft.Sqlite.Tests;

public sealed class DatabaseLifecycleTests
{
    [Fact]
    public void A_name_is_created_once_and_its_successor_is_empty() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            var request = Guid.NewGuid();
            SqliteDatabase first = await cluster.CreateAsync("Shop", request: request);
            Assert.Null(await WriteAsync(first, "CREATE TABLE t(a)"));

            Assert.Same(first, await cluster.CreateAsync("shop", request: request));
            await FailsAsync(DatabaseError.Exists, () => cluster.CreateAsync("SHOP"));
            await FailsAsync(DatabaseError.Exists, () => cluster.CreateAsync("main"));
            await FailsAsync(DatabaseError.InvalidName, () => cluster.CreateAsync("V2"));
            await FailsAsync(DatabaseError.InvalidName, () => cluster.CreateAsync("a/b"));
            await FailsAsync(DatabaseError.InvalidName, () => cluster.DropAsync("default"));
            await cluster.DropAsync("shop");
            await FailsAsync(DatabaseError.NotFound, () => cluster.DropAsync("shop"));
            Assert.Equal(
                "0",
                await ReadAsync(await cluster.CreateAsync("shop"), "SELECT count(*) FROM sqlite_master WHERE name='t'")
            );
        });

    [Fact]
    public void A_database_gets_the_engine_and_time_zone_of_the_default_one() =>
        Play(static async cluster =>
        {
            cluster.Options = static options =>
                options with
                {
                    ForeignKeys = false,
                    TimeZone = SqlTimeZone.Find("Asia/Tokyo"),
                };
            await cluster.StartAsync("a");
            await WriteAsync(cluster["a"].All[0].Database, "CREATE TABLE t(a)");
            await cluster.StopAsync("a");
            cluster.Options = static options => options;
            await cluster.StartAsync("a");

            SqliteStateMachine machine = (await cluster.CreateAsync("shop")).Machine;
            await cluster.WaitAsync(seconds: 5);

            Assert.Equal(
                (false, "Asia/Tokyo", ReplicationMode.Effects),
                (machine.EnforcesForeignKeys, machine.TimeZone?.Name, machine.Replication)
            );
        });

    [Theory]
    [InlineData("converted")]
    [InlineData("graft run")]
    [InlineData("witness")]
    public void Creation_is_refused_where_it_is_unsupported(string reason) =>
        Play(async cluster =>
        {
            cluster.Options = options =>
                reason == "converted"
                    ? options with
                    {
                        StatementRules = RuleSets.Fifth,
                        HoldsConversion = true,
                    }
                    : options;
            await cluster.StartAsync("a");
            cluster["a"].Lifecycle.RunsApplication = reason == "graft run";
            if (reason == "witness")
            {
                await cluster.StartAsync("b");
                cluster.World.Configure += static (_, options) => options.JoinAs = MemberKind.Witness;
                await cluster.StartAsync("c");
            }

            string message = await FailsAsync(DatabaseError.Unsupported, () => cluster.CreateAsync("shop"));

            Assert.Contains(reason, message, StringComparison.Ordinal);
            Assert.Equal("", cluster.List());
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(int.MaxValue, "limit of 1000")]
    [InlineData(2, "ulimit")]
    public void At_a_limit_creation_is_refused_until_a_drop_frees_a_place(int descriptorCapacity, string reason) =>
        Play(async cluster =>
        {
            await cluster.StartAsync("a");
            await cluster.CreateAsync("shop");
            NamedGroups registry = cluster["a"].Node.NamedGroups;
            cluster["a"].Lifecycle.DescriptorCapacity = descriptorCapacity;

            // Registrations count even without a state machine, which keeps the test fast.
            cluster.World.Others = (_, id) => registry.Find(id)?.Name == "blog" ? cluster["a"].CreateMachine(id) : null;
            for (int i = 1; i < Math.Min(descriptorCapacity, GroupNames.CountMax); i++)
            {
                await registry.CreateAsync($"d{i}", Guid.NewGuid(), default, default, CancellationToken.None);
            }

            string message = await FailsAsync(DatabaseError.LimitReached, () => cluster.CreateAsync("blog"));

            Assert.Contains(reason, message, StringComparison.Ordinal);
            await FailsAsync(DatabaseError.Exists, () => cluster.CreateAsync("shop"));
            await cluster.DropAsync("shop");
            await cluster.CreateAsync("blog");
        });

    [Theory]
    [InlineData(ReplicationMode.Effects)]
    [InlineData(ReplicationMode.Statements)]
    public void The_first_database_of_a_new_cluster_gets_an_ID_from_the_random_start(ReplicationMode mode) =>
        Play(async cluster =>
        {
            cluster.Options = options =>
                options with
                {
                    StatementRules = mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                };
            await cluster.StartAsync("a");

            SqliteDatabase shop = await cluster.CreateAsync("shop");

            Assert.Equal(
                NameAllocation.Of(cluster["a"].Node.Cluster, Epoch.First).Start,
                uint.CreateTruncating(shop.Group.Id.Value)
            );
        });

    [Theory]
    [InlineData(6, 0)]
    [InlineData(7, 1 << 20)]
    public void The_default_size_needs_rule_set_7_and_spares_a_restore(int ruleSet, long expected) =>
        Play(async cluster =>
        {
            cluster.Options = options => options with { Rules = RuleSets.All[ruleSet - 1] };
            await cluster.StartAsync("a", "b");
            SqliteDatabase shop = await cluster.CreateAsync("shop");

            bool isAccepted = await SetAsync(cluster["a"].All[0].Group);
            bool isAcceptedInNamed = await SetAsync(shop.Group);

            Assert.Equal((expected > 0, false), (isAccepted, isAcceptedInNamed));
            Assert.Equal((expected, 0), (await LimitOfAsync("blog", false), await LimitOfAsync("restored", true)));

            static async Task<bool> SetAsync(GraftGroup group)
            {
                byte[] command = DefaultMaxSize.EncodeCommand(1 << 20);
                WriteResult written = await group.WriteAsync(command, default, CancellationToken.None);
                return SqlWire.DecodeAnswer(written.Answer).Refusal is null;
            }

            async Task<long> LimitOfAsync(string name, bool isRestoring)
            {
                DatabaseLifecycle lifecycle = cluster["b"].Lifecycle;
                return (
                    await lifecycle.CreateAsync(name, null, default, default, CancellationToken.None, isRestoring)
                ).MaxBytes;
            }
        });

    [Fact]
    public void A_full_disk_refuses_a_creation_but_not_a_drop() =>
        Play(static async cluster =>
        {
            long free = 1L << 40;
            Func<string, NodeSeams, NodeSeams> usual = cluster.World.ChangeSeams;
            cluster.World.ChangeSeams = (node, seams) =>
                usual(node, seams) with
                {
                    MeasureDisk = () => new DiskCapacity(free, 1L << 41),
                };
            await cluster.StartAsync("a");
            SqliteDatabase shop = await cluster.CreateAsync("shop");
            free = 1 << 20;
            await cluster.WaitAsync(seconds: 10);
            RejectedException[] refusals =
            [
                await Assert.ThrowsAsync<RejectedException>(() => WriteAsync(shop, "CREATE TABLE t(a)")),
                await Assert.ThrowsAsync<RejectedException>(() => cluster.CreateAsync("blog")),
            ];

            await cluster.DropAsync("shop");
            await cluster.WaitAsync(seconds: 1);

            Assert.All(refusals, static each => Assert.Equal(RejectReason.DiskFull, each.Reason));
            Assert.Contains("database shop", refusals[0].Message, StringComparison.Ordinal);
            Assert.Equal("", cluster.List());
            Assert.False(Directory.Exists(cluster.DirectoryOf("a", shop.Group.Id)));
        });

    [Fact]
    public void A_new_replica_waits_for_space_for_its_directory()
    {
        var disk = new SimulatedDisk(new SeededRandom(1)) { QuotaBytes = 0 };

        _ = new Generations(new DiskFolder(disk, "g2"), "/g2", () =>
        {
            disk.QuotaBytes = null;
            return true;
        });

        Assert.Null(disk.QuotaBytes);
        Assert.Equal(["g2"], disk.ListDirectories(""));
    }

    [Fact]
    public void The_leader_opens_a_database_that_was_only_registered_while_clients_wait() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            await cluster["a"].All[0].Database.AgreeAsync(default, CancellationToken.None);
            await cluster["a"]
                .Node.NamedGroups.CreateAsync(
                    "shop",
                    Guid.NewGuid(),
                    DatabaseSteps.EncodeSettings(1 << 20),
                    default,
                    CancellationToken.None
                );
            Assert.Equal("shop Creating", cluster.List());

            HostedDatabase? shop = await cluster.ResolveAsync("a", "shop");

            Assert.Equal(new DatabaseState("shop", IsRetired: false, 1 << 20), shop?.Machine.State);
        });

    [Fact]
    public void A_drop_breaks_the_write_lock_and_refuses_all_work_while_it_waits_for_the_archive() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a", "b");
            await WriteAsync(await cluster.CreateAsync("shop"), "CREATE TABLE t(a)");
            SqliteDatabase shop = (await cluster.ResolveAsync("b", "shop"))!.Database;
            await using SqlTransaction holder = await shop.BeginAsync(
                new SqlTransactionOptions { TakesWriteLock = true },
                default,
                CancellationToken.None
            );
            await holder.ExecuteAsync(TestDatabase.Request("INSERT INTO t VALUES(1)"), CancellationToken.None);
            cluster["a"].Lifecycle.Seal = static (_, _) => throw new IOException("The bucket is down.");

            string message = await FailsAsync(DatabaseError.Unfinished, () => cluster.DropAsync("shop"));

            Assert.EndsWith("The bucket is down.", message, StringComparison.Ordinal);
            RejectReason[] reasons =
            [
                (await Assert.ThrowsAsync<RejectedException>(() => WriteAsync(shop, "DELETE FROM t"))).Reason,
                (await Assert.ThrowsAsync<ReadFailedException>(() => ReadAsync(shop, "SELECT 1"))).Reason,
                (
                    await Assert.ThrowsAsync<ReadFailedException>(() =>
                        shop.BeginAsync(null, default, CancellationToken.None).AsTask()
                    )
                ).Reason,
            ];
            Assert.All(reasons, static reason => Assert.Equal(RejectReason.NoSuchGroup, reason));
            Assert.Null(await cluster.ResolveAsync("b", "shop"));
            Assert.Empty(shop.Machine.Activity.List(includesSql: false));
            Assert.True(shop.Machine.Retired.IsCancellationRequested);
            Task<SqliteDatabase> successor = cluster.CreateAsync("shop");
            await cluster.WaitAsync(seconds: 10);
            Assert.Equal("shop Dropping", cluster.List());
            cluster["a"].Lifecycle.Seal = null;
            Assert.NotEqual(shop.Group.Id, (await successor).Group.Id);
        });

    [Fact]
    public void A_forced_drop_skips_an_archive_that_hangs() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            await cluster.CreateAsync("shop");
            cluster["a"].Lifecycle.Seal = static (_, token) => new TaskCompletionSource().Task.WaitAsync(token);

            await cluster.DropAsync("shop", force: true);

            Assert.Equal("", cluster.List());
        });

    [Fact]
    public void A_forced_drop_of_a_database_without_a_quorum_holds_the_name_for_a_member_that_is_down() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a", "b", "c");
            GroupId id = (await cluster.CreateAsync("shop")).Group.Id;
            await cluster.ResolveAsync("b", "shop");
            await cluster.ResolveAsync("c", "shop");
            await cluster.StopAsync("c");
            cluster["b"].Node.Runtime.Find(id)!.Abandon("The test stopped this replica.");
            await FailsAsync(DatabaseError.Unfinished, () => cluster.DropAsync("shop"));

            await cluster.DropAsync("shop", force: true);

            await FailsAsync(DatabaseError.Unfinished, () => cluster.CreateAsync("shop"));
            Assert.True(Directory.Exists(cluster.DirectoryOf("c", id)));
            await cluster.StartAsync("c");
            await cluster.CreateAsync("shop");
            Assert.False(Directory.Exists(cluster.DirectoryOf("c", id)));
        });

    [Fact]
    public void A_database_that_no_survivor_has_stays_closed_until_a_forced_drop_frees_its_name() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a", "b", "c");
            cluster.World.Others = (node, id) => node == "a" ? null : cluster[node].CreateMachine(id);
            await cluster["b"].Lifecycle.CreateAsync("shop", 0, default, default, CancellationToken.None);
            await cluster.StopAsync("c");
            await cluster.StopAsync("b");
            await cluster.StopAsync("a");
            cluster.World.Others = (node, id) => cluster[node].CreateMachine(id);
            ClusterRecovery.Plan([cluster.World.Disks["a"]]).Apply(acceptsLoss: true);
            await cluster.StartAsync("a");
            await Assert.ThrowsAsync<RejectedException>(() => cluster.ResolveAsync("a", "shop"));

            await cluster.DropAsync("shop", force: true);

            Assert.Null(await WriteAsync(await cluster.CreateAsync("shop"), "CREATE TABLE t(a)"));
        });

    [Fact]
    public void A_start_deletes_only_the_files_of_dropped_databases() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            GroupId id = (await cluster.CreateAsync("shop")).Group.Id;
            await cluster.DropAsync("shop");
            await cluster["a"].Node.Group().TakeSnapshotAsync();
            await cluster.StopAsync("a");
            string[] directories =
            [
                cluster.DirectoryOf("a", id) + ".dropped",
                cluster.DirectoryOf("a", new GroupId(id.Value + 1)),
            ];
            Array.ForEach(directories, static each => Directory.CreateDirectory(each));

            await cluster.StartAsync("a");
            await cluster.WaitAsync(seconds: 2);

            Assert.Equal([false, true], directories.Select(Directory.Exists));
        });

    [Fact]
    public void A_repeated_creation_does_not_return_a_database_that_is_being_dropped() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            var request = Guid.NewGuid();
            await cluster.CreateAsync("shop", request: request);
            cluster["a"].Lifecycle.Seal = static (_, _) => throw new IOException("The bucket is down.");

            await FailsAsync(DatabaseError.Unfinished, () => cluster.DropAsync("shop"));

            await FailsAsync(DatabaseError.Unfinished, () => cluster.CreateAsync("shop", request: request));
        });

    [Fact]
    public void The_default_database_cannot_be_retired_and_a_named_one_has_no_administrators() =>
        Play(static async cluster =>
        {
            await cluster.StartAsync("a");
            SqliteDatabase shop = await cluster.CreateAsync("shop");
            byte[] retire = new DatabaseChange(DatabaseChangeKind.Retire).Encode();
            byte[] add = SqlWire.Encode(
                new AccountChange.Put(0, "root", AccountRights.None with { IsAdministrator = true }, null)
            );

            await Assert.ThrowsAsync<RejectedException>(async () =>
                await cluster["a"].Node.Group().WriteAsync(retire, default, CancellationToken.None)
            );
            WriteResult added = await shop.Group.WriteAsync(add, default, CancellationToken.None);

            Assert.Equal(DatabaseErrors.NoAdministrators, SqlWire.DecodeAnswer(added.Answer).Refusal?.Message);
        });

    private static async Task<string> FailsAsync(DatabaseError expected, Func<Task> call)
    {
        DatabaseException failure = await Assert.ThrowsAsync<DatabaseException>(call);
        Assert.Equal(expected, failure.Error);
        return failure.Message;
    }
}
