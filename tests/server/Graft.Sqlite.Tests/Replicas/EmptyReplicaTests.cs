using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Tests a database before its first command, and that no new database passes through a WAL file.</summary>
public sealed class EmptyReplicaTests
{
    private const string Count = "SELECT count(*) FROM t";

    private readonly Dictionary<string, SimulatedDisk> _disks = [];
    private readonly Dictionary<string, SqliteStateMachine> _machines = [];
    private readonly List<string> _opened = [];
    private MemoryCluster _cluster = null!;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Creating_joining_and_repairing_open_no_wal(bool hasSnapshot) =>
        Play(async () =>
        {
            if (hasSnapshot)
            {
                await On("a").Group.TakeSnapshotAsync();
            }

            await StartAsync("b", "a");
            await StartAsync("c", "a");
            Assert.Equal("2", await ReadAsync("b", Count));

            await _machines["b"].CheckpointAsync();
            foreach (string file in FilesOf("b"))
            {
                _disks["b"].MakeUnreadable(file, 4096, 1 << 30);
            }

            _disks["b"].EvictCache();
            _machines["b"].CheckIntegrity();
            await _cluster.World.UntilAsync(() => On("b").Group.Halted is not null, "the node has halted");
            await _cluster.World.UntilAsync(() => On("b").Group.Halted is null, "the node has resumed");

            Assert.Equal("2", await ReadAsync("b", Count));
            Assert.NotEmpty(_opened);
            Assert.DoesNotContain(_opened, static file => file.EndsWith("-wal", StringComparison.Ordinal));
        });

    [Fact]
    public void A_witness_compacts_its_log_without_a_database() =>
        Play(async () =>
        {
            _cluster.Configure = static (name, options) =>
                options.JoinAs = name == "w" ? MemberKind.Witness : MemberKind.Voter;
            await StartAsync("b", "a");
            await StartAsync("w", "a");
            await WriteAsync("INSERT INTO t VALUES (3)");

            await On("w").Group.TakeSnapshotAsync();
            await _cluster.World.DelayAsync(TimeSpan.FromSeconds(1));
            LogIndex durable = _machines["w"].Durable;
            await _cluster.StopAsync("w");
            await _cluster.StartAsync("w", "a");
            await WriteAsync("INSERT INTO t VALUES (4)");

            Assert.NotEqual(LogIndex.Zero, durable);
            Assert.Equal(durable, _machines["w"].Durable);
            Assert.NotEqual(EntryId.Zero, (await On("w").Group.StatusAsync()).Raft!.LogStart);
            Assert.Null(On("w").Group.Halted);
            Assert.Equal(["sqlite/node-rows"], FilesOf("w"));
        });

    [Theory]
    [InlineData(ReplicationMode.Effects)]
    [InlineData(ReplicationMode.Statements)]
    public async Task The_first_command_keeps_the_rows_that_were_committed_before(ReplicationMode mode)
    {
        await using DrivenReplica empty = await DrivenReplica.OpenAsync();
        await CommitAsync(empty, 1, DrivenReplica.Row(1, 10), DrivenReplica.Row(2, 20), DrivenReplica.Row(3, 30));
        await empty.Machine.CheckpointAsync();
        await using DrivenReplica replica = await empty.AfterPowerLossAsync();
        Assert.Equal((1UL, 3), (replica.Index, replica.OpenedWith.Count));
        await CommitAsync(replica, 1, DrivenReplica.Row(2, null), DrivenReplica.Row(3, 31));

        await (mode == ReplicationMode.Effects ? replica.SwitchAsync() : replica.WriteAsync(replica.Machine.Proposal));

        await replica.Machine.CheckpointAsync();
        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        Assert.Equal((mode, 2UL), (restarted.Machine.Replication, restarted.Index));
        Assert.Equal([10, 31], restarted.OpenedWith.Select(static row => (int)row.Value!.Value.Span[0]));
        Assert.DoesNotContain("node-rows", restarted.Disk.VisibleFiles);
    }

    [Fact]
    public async Task Damaged_rows_are_left_to_the_snapshot_and_the_log()
    {
        await using DrivenReplica replica = await DrivenReplica.OpenAsync();
        await CommitAsync(replica, 5, DrivenReplica.Row(1, 10));
        await replica.Machine.CheckpointAsync();

        replica.Disk.FlipBit("node-rows", 21, 0);

        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        Assert.Equal((0UL, 0), (restarted.Index, restarted.OpenedWith.Count));
    }

    /// <summary>A member that runs release 0.6.0 has an empty statement database at the same log position.</summary>
    [Fact]
    public async Task Queries_digests_and_snapshots_equal_those_of_an_empty_statement_database()
    {
        const string Query = "SELECT count(*) FROM sqlite_master; SELECT * FROM t";
        await using DrivenReplica empty = await DrivenReplica.OpenAsync();
        await using DrivenReplica stored = await DrivenReplica.OpenAsync();

        await stored.RestoreAsync(await empty.ImageAsync(), 1);

        Assert.Equal("0\nerror 1: no such table: t", await empty.RowsAsync(Query));
        Assert.Equal(await empty.RowsAsync(Query), await stored.RowsAsync(Query));
        Assert.Equal(await empty.DigestAsync(), await stored.DigestAsync());
        Assert.Empty(empty.Disk.VisibleFiles);
    }

    private static ValueTask CommitAsync(DrivenReplica replica, ulong index, params StateRow[] rows) =>
        replica.Machine.CommitAsync(new StateCommit(EntryId.Of(1, index), rows, ReplacesRows: false));

    private void Play(Func<Task> story) =>
        MemoryCluster.Play(async cluster =>
        {
            (_cluster, cluster.TrailingEntries) = (cluster, 0);
            cluster.ChangeSeams = (name, seams) => seams with { Disk = _disks[name] };
            cluster.Around = (name, _) =>
                _machines[name] = new SqliteStateMachine(
                    new SqliteOptions
                    {
                        Directory = "/",
                        Disk = new WatchedDisk(new DiskFolder(_disks[name], "sqlite")) { BeforeOpen = _opened.Add },
                        Inline = true,
                        Time = cluster.World.Time,
                    }
                );
            await StartAsync("a");
            await WriteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1), (randomblob(100000))");
            await story();
        });

    private async Task StartAsync(string name, params string[] join)
    {
        _disks[name] = new SimulatedDisk(new SeededRandom(1));
        await _cluster.StartAsync(name, join);
    }

    private SqliteDatabase On(string name) => new(_cluster.Nodes[name].Group(), _machines[name]);

    private string[] FilesOf(string name) =>
        [.. _disks[name].VisibleFiles.Where(static file => file.StartsWith("sqlite/", StringComparison.Ordinal))];

    private async Task WriteAsync(string sql)
    {
        SqlWritten written = await On("a").ExecuteAsync(TestDatabase.Request(sql), default, CancellationToken.None);
        Assert.Null(written.Answer.FirstFailure);
        await _cluster.World.DelayAsync(TimeSpan.FromSeconds(1));
    }

    private async Task<string> ReadAsync(string name, string sql)
    {
        var query = new SqlQuery([new SqlStatement(sql)]);
        return TestDatabase.Text((await On(name).QueryAsync(query, cancellation: CancellationToken.None)).Answer);
    }
}
