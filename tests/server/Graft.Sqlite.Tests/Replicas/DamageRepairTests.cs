using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that a node repairs a damaged database without a restart. "a" is the first leader.</summary>
public sealed class DamageRepairTests
{
    private const long DiskBytes = 1 << 30;
    private const string Insert = "INSERT INTO t VALUES (randomblob(30000))";

    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly SqlQuery Count = new([new SqlStatement("SELECT count(hex(a)) FROM t")]);

    private readonly Dictionary<string, SimulatedDisk> _disks = [];
    private readonly Dictionary<string, SqliteStateMachine> _machines = [];
    private MemoryCluster _cluster = null!;
    private long _freeBytes = DiskBytes;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(ReplicationMode.Effects, 1, "a", false)]
    [InlineData(ReplicationMode.Effects, 1, "a", true)]
    [InlineData(ReplicationMode.Effects, 3, "a", true)]
    [InlineData(ReplicationMode.Effects, 3, "b", false)]
    [InlineData(ReplicationMode.Effects, 3, "a b c", true)]
    [InlineData(ReplicationMode.Statements, 1, "a", false)]
    [InlineData(ReplicationMode.Statements, 3, "b", true)]
    public void A_damaged_node_repairs_itself_and_reports_it(
        ReplicationMode mode,
        int nodes,
        string victims,
        bool hasSnapshot
    ) => Play(mode, nodes, async () =>
        {
            string[] damaged = victims.Split(' ');
            await (hasSnapshot ? On(damaged[0]).Group.TakeSnapshotAsync() : Task.CompletedTask);
            await WriteAsync(Insert);

            await Task.WhenAll(damaged.Select(DamageAsync));
            await Task.WhenAll(damaged.Select(WaitForRepairAsync));

            await WriteAsync(Insert);
            foreach (string name in damaged)
            {
                Assert.Equal(3, await CountAsync(name));
                Assert.Contains(
                    "was repaired",
                    _cluster.Nodes[name].Runtime.DescribeRepairs(),
                    StringComparison.Ordinal
                );
                Assert.DoesNotContain(_disks[name].VisibleFiles, static file =>
                    file.EndsWith(".failed", StringComparison.Ordinal)
                );
                await _cluster.StopAsync(name);
                await _cluster.StartAsync(name);
                Assert.Equal(3, await CountAsync(name));
            }
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_whose_snapshots_are_damaged_too_fetches_one() => Play(ReplicationMode.Effects, 3, async () =>
        {
            await CompactAndDamageSnapshotsAsync("b");

            await DamageAsync("b");
            await WaitForRepairAsync("b");

            Assert.Equal(await CountAsync("a"), await CountAsync("b"));
        });

    [Fact]
    public void A_single_node_without_a_usable_snapshot_keeps_its_files_and_asks_for_a_backup() =>
        Play(ReplicationMode.Effects, 1, async () =>
        {
            await CompactAndDamageSnapshotsAsync("a");

            await DamageAsync("a");
            await DelayAsync(10_000);

            Assert.Contains("Restore a backup", On("a").Group.Halted!.Message, StringComparison.Ordinal);
            Assert.Contains(_disks["a"].VisibleFiles, static file => file.Contains("/base-", StringComparison.Ordinal));
        });

    [Fact]
    public void Damaged_files_that_a_restart_left_are_deleted_when_space_is_low() =>
        Play(ReplicationMode.Effects, 1, async () =>
        {
            await DamageAsync("a");
            await _cluster.StopAsync("a");
            await _cluster.StartAsync("a");
            Assert.Equal(1, await CountAsync("a"));
            Assert.Contains(_disks["a"].VisibleFiles, Pages.StoreNames.IsFailed);

            _freeBytes = DiskBytes / 100;
            await DelayAsync(10_000);

            Assert.DoesNotContain(_disks["a"].VisibleFiles, Pages.StoreNames.IsFailed);
        });

    [Fact]
    public void A_node_whose_rebuilds_keep_failing_fetches_a_snapshot() => Play(ReplicationMode.Effects, 3, async () =>
        {
            await DamageAsync("b");

            for (int attempt = 1; attempt <= 2; attempt++)
            {
                _disks["b"].FailCall(DiskCall.Rename, 1);
                await DelayAsync(attempt * 1500);
            }

            await WaitForRepairAsync("b");
            Assert.Contains(
                "from the snapshot",
                _cluster.Nodes["b"].Runtime.DescribeRepairs(),
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void Repeated_repairs_back_off() => Play(ReplicationMode.Effects, 1, async () =>
        {
            List<int> seconds = [];

            for (int i = 0; i < 4; i++)
            {
                await DamageAsync("a");
                long start = _cluster.World.Time.GetTimestamp();
                await WaitForRepairAsync("a");
                seconds.Add((int)Math.Round(_cluster.World.Time.GetElapsedTime(start).TotalSeconds));
            }

            Assert.Equal([1, 2, 4, 8], seconds);
            Assert.Equal(4, _cluster.Nodes["a"].Runtime.AllGroups()[0].Repairs);
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(DiskCall.Write, 1)]
    [InlineData(DiskCall.Write, 8)]
    [InlineData(DiskCall.Rename, 1)]
    [InlineData(DiskCall.Rename, 3)]
    internal void A_failed_attempt_is_repeated_and_shows_no_old_data(DiskCall call, int number) =>
        Play(ReplicationMode.Effects, 1, async () =>
        {
            await DamageAsync("a");

            _disks["a"].FailCall(call, number);
            await DelayAsync(1500);

            Assert.Equal(HaltReason.Damaged, On("a").Group.Halted?.Reason);
            await Assert.ThrowsAsync<QueryFailedException>(async () =>
                await _machines["a"].StreamAsync(Count, None).ToListAsync(None)
            );
            await WaitForRepairAsync("a");
            Assert.Equal(1, await CountAsync("a"));
        });

    private void Play(ReplicationMode mode, int nodes, Func<Task> story) =>
        MemoryCluster.Play(async cluster =>
        {
            (_cluster, cluster.TrailingEntries) = (cluster, 0);
            cluster.ChangeSeams = (name, seams) =>
                seams with
                {
                    Disk = _disks[name],
                    MeasureDisk = () => new(_freeBytes, DiskBytes),
                };
            cluster.Around = (name, _) =>
                _machines[name] = new SqliteStateMachine(
                    new SqliteOptions
                    {
                        Directory = "/",
                        Disk = new DiskFolder(_disks[name], "sqlite"),
                        Inline = true,
                        Time = cluster.World.Time,
                        StatementRules = mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                        HoldsConversion = true,
                    }
                );
            foreach (string name in "abc"[..nodes].Select(static letter => $"{letter}"))
            {
                _disks[name] = new SimulatedDisk(new SeededRandom(1));
                await cluster.StartAsync(name, name == "a" ? [] : ["a"]);
            }

            await WriteAsync($"CREATE TABLE t(a); {Insert}");
            await story();
        });

    private SqliteDatabase On(string name) => new(_cluster.Nodes[name].Group(), _machines[name]);

    private Task DelayAsync(int milliseconds) => _cluster.World.DelayAsync(TimeSpan.FromMilliseconds(milliseconds));

    private async Task WriteAsync(string sql)
    {
        Assert.Null((await On("a").ExecuteAsync(TestDatabase.Request(sql), default, None)).Answer.FirstFailure);
        await DelayAsync(500);
    }

    private async Task<long> CountAsync(string name) =>
        ((SqlRows)(await On(name).QueryAsync(Count, cancellation: None)).Answer.Results[0])[0][0].Integer;

    private async Task CompactAndDamageSnapshotsAsync(string name)
    {
        await WriteAsync("INSERT INTO t VALUES (randomblob(2500000))");
        await On(name).Group.TakeSnapshotAsync();
        await DelayAsync(500);
        Assert.NotEqual(EntryId.Zero, (await On(name).Group.StatusAsync()).Raft!.LogStart);
        foreach (
            string file in _disks[name]
                .VisibleFiles.Where(static file => file.Contains("snap", StringComparison.Ordinal))
        )
        {
            _disks[name].FlipBit(file, 5000, 0);
        }
    }

    private async Task DamageAsync(string name)
    {
        SimulatedDisk disk = _disks[name];
        await _machines[name].CheckpointAsync();
        foreach (
            string file in disk.VisibleFiles.Where(static file => file.StartsWith("sqlite/", StringComparison.Ordinal))
        )
        {
            disk.MakeUnreadable(file, 4096, 1 << 30);
        }

        disk.EvictCache();
        _machines[name].CheckIntegrity();
        if (_machines[name].Replication == ReplicationMode.Statements)
        {
            // In this mode, only the writer discards the file.
            await Assert.ThrowsAsync<ApplyHaltedException>(() => On(name).Group.TakeSnapshotAsync());
        }

        await _cluster.World.UntilAsync(() => On(name).Group.Halted is not null, "the node has halted");
    }

    private Task WaitForRepairAsync(string name) =>
        _cluster.World.UntilAsync(() => On(name).Group.Halted is null, "the node has resumed");
}
