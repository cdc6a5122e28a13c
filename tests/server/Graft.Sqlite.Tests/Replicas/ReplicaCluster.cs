using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Full nodes on simulated disks. A database with statements is converted only on request.</summary>
internal sealed class ReplicaCluster
{
    internal const string Count = "SELECT count(*) FROM t";

    private static readonly CancellationToken None = CancellationToken.None;

    private readonly Dictionary<string, SimulatedDisk> _disks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SqliteStateMachine> _machines = new(StringComparer.Ordinal);

    internal ReplicaCluster(MemoryCluster world, ReplicationMode mode)
    {
        World = world;
        world.TrailingEntries = 5;
        world.Around = (name, _) =>
        {
            // A restarted node has lost power, and replays the log from its durable state.
            _disks.TryAdd(name, new SimulatedDisk(new SeededRandom(1)));
            _disks[name].Crash(CrashMode.LoseAll);
            var options = new SqliteOptions
            {
                Directory = "/",
                Disk = _disks[name],
                Inline = true,
                Time = world.World.Time,
                StatementRules = mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                HoldsConversion = true,
            };
            SqliteStateMachine machine = _machines[name] = new SqliteStateMachine(Change(name, options));
            return name == Wrapped ? new WrappedMachine(machine) : machine;
        };
    }

    internal MemoryCluster World { get; }

    internal Func<string, SqliteOptions, SqliteOptions> Change { get; set; } = static (_, options) => options;

    /// <summary>The node whose application wraps the state machine, if any.</summary>
    internal string? Wrapped { get; set; }

    internal SqliteDatabase this[string name] => new(World.Nodes[name].Group(), _machines[name]);

    internal SimulatedDisk DiskOf(string name) => _disks[name];

    internal async Task WriteAsync(string name, string sql)
    {
        SqlWritten written = await this[name].ExecuteOnceAsync(TestDatabase.Request(sql), default, None);
        Assert.Null(written.Answer.FirstFailure);
    }

    internal async Task<string> ReadAsync(string name, string sql) =>
        TestDatabase.Text(
            (await this[name].QueryAsync(new SqlQuery([new SqlStatement(sql)]), cancellation: None)).Answer
        );

    internal async Task AssertIdenticalAsync(string count)
    {
        HashSet<UInt128> digests = [];
        foreach (string name in World.Nodes.Keys)
        {
            Assert.Equal(count, await ReadAsync(name, Count));
            Assert.Equal(ReplicationMode.Effects, _machines[name].Replication);
            using IStateDigest? digest = await _machines[name].BeginDigestAsync();
            digests.Add(await digest!.ComputeAsync(None));
        }

        Assert.Single(digests);
    }
}
