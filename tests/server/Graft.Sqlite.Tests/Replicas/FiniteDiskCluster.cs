using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Storage;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Complete SQL nodes, each with its log, snapshots and databases on one simulated disk of a fixed capacity. All sizes
/// are given in units, and a unit stands for one MiB of a node with the default settings.
/// </summary>
internal sealed class FiniteDiskCluster
{
    internal const int Unit = 16 << 10;

    private const int RowsPerUnit = Unit / 4096;

    private readonly Dictionary<(string Node, GroupId Group), SqliteStateMachine> _machines = [];
    private readonly ReplicationMode _mode;

    private FiniteDiskCluster(MemoryCluster world, ReplicationMode mode)
    {
        (World, _mode) = (world, mode);
        world.Configure = static (_, options) =>
            (options.SegmentBytes, options.SnapshotLogBytes, options.CommandBytesMax) = (
                16 * Unit,
                64 * Unit,
                2 * Unit
            );
        world.ChangeSeams = (name, seams) => seams with { Disk = Disks[name], MeasureDisk = () => Measure(name) };
        world.Around = (name, _) => CreateMachine(name, GraftNode.DefaultGroup);
        world.Others = CreateMachine;
    }

    internal MemoryCluster World { get; }

    internal Dictionary<string, SimulatedDisk> Disks { get; } = [];

    /// <summary>The group that the other members use.</summary>
    internal GroupId Group { get; set; } = GraftNode.DefaultGroup;

    internal SqliteDatabase Database => new(World.Nodes["a"].Group(Group), _machines[("a", Group)]);

    /// <summary>Runs a test on the nodes "a", "b" and so on, one for each capacity. "a" is the first leader.</summary>
    internal static void Play(
        ReplicationMode mode,
        int[] capacities,
        Func<FiniteDiskCluster, Task> story,
        Action<NodeOptions>? configure = null
    ) =>
        MemoryCluster.Play(async world =>
        {
            var cluster = new FiniteDiskCluster(world, mode);
            world.Configure += (_, options) => configure?.Invoke(options);
            foreach ((int i, int capacity) in capacities.Index())
            {
                string name = $"{(char)('a' + i)}";
                cluster.Disks[name] = new SimulatedDisk(new SeededRandom(1)) { QuotaBytes = (long)capacity * Unit };
                await world.StartAsync(name, i == 0 ? [] : ["a"]);
            }

            await story(cluster);
        });

    /// <summary>Returns a statement that adds rows of one page each to the table.</summary>
    internal static string Insert(int units) =>
        $"WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {units * RowsPerUnit}) "
        + "INSERT INTO t(v) SELECT randomblob(4000) FROM s";

    internal async Task FillAsync(int units)
    {
        await WriteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, v, n DEFAULT 1000); CREATE TABLE other(a)");
        for (int i = 0; i < units; i += 4)
        {
            await WriteAsync(Insert(4));
        }
    }

    /// <summary>Overwrites the table's first units over and over, without a retry.</summary>
    internal async Task OverwriteAsync(int tableUnits, int unitsPerWrite, int totalUnits)
    {
        // The parameter makes the log grow under statement replication too.
        byte[] padding = new byte[_mode == ReplicationMode.Statements ? Unit : 1];
        int rows = unitsPerWrite * RowsPerUnit;
        for (int done = 0; done < totalUnits; done += unitsPerWrite)
        {
            int first = done % tableUnits * RowsPerUnit;
            await WriteAsync(
                $"UPDATE t SET v = randomblob(4000) WHERE id > {first} AND id <= {first + rows} AND ? IS NOT NULL",
                SqlValue.FromBlob(padding)
            );
        }
    }

    internal async Task WriteAsync(string sql, params SqlValue[] values)
    {
        SqlWritten written = await Database.ExecuteAsync(
            TestDatabase.Request(sql, values),
            default,
            CancellationToken.None
        );
        Assert.Null(written.Answer.FirstFailure);
        await World.World.DelayAsync(TimeSpan.FromMilliseconds(10));
    }

    /// <summary>Takes or returns space on a node's disk, as another program would.</summary>
    internal void LeaveFree(string name, int units) => Disks[name].QuotaBytes = Disks[name].UsedBytes + (units * Unit);

    internal Task WaitAsync(int seconds) => World.World.DelayAsync(TimeSpan.FromSeconds(seconds));

    private DiskCapacity Measure(string name)
    {
        long capacity = Disks[name].QuotaBytes!.Value;
        return new DiskCapacity(Math.Max(0, capacity - Disks[name].UsedBytes), capacity);
    }

    private SqliteStateMachine CreateMachine(string name, GroupId group) =>
        _machines[(name, group)] = new SqliteStateMachine(
            new SqliteOptions
            {
                Directory = "/",
                Disk = new DiskFolder(Disks[name], $"sqlite-{group}"),
                Inline = true,
                Time = World.World.Time,
                StatementRules = _mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                HoldsConversion = true,
                WalBytesMax = 16 * Unit,
            }
        );
}
