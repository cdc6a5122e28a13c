using Graft.Client;
using Graft.Sqlite;
using Graft.Storage;
using Graft.Tests;

namespace Graft.Data.Tests;

/// <summary>Simulates nodes with databases and their client applications, on one thread and in virtual time.</summary>
internal sealed class DataWorld
{
    private const string Program = "program";

    private readonly Dictionary<string, MemoryDisk> _disks = [];
    private readonly Dictionary<string, SqliteStateMachine> _machines = [];
    private readonly List<ClusterSource> _sources = [];

    private DataWorld(MemoryCluster nodes, IWriterObserver? observer)
    {
        Nodes = nodes;
        nodes.FlushTime = node =>
        {
            LeaderFlushes += node == "a" ? 1 : 0;
            return FlushTime;
        };
        nodes.Around = (name, _) =>
            _machines[name] = new SqliteStateMachine(
                new SqliteOptions
                {
                    Directory = "/",
                    Disk = _disks.TryGetValue(name, out MemoryDisk? disk) ? disk : _disks[name] = new MemoryDisk(),
                    Inline = true,
                    CountsStatements = true,
                    Time = nodes.World.Time,
                    Observer = name == "c" ? observer : null,
                }
            );
    }

    internal MemoryCluster Nodes { get; }

    /// <summary>How long a node's next write takes to become durable.</summary>
    internal TimeSpan FlushTime { get; set; }

    /// <summary>The number of log writes on the first leader.</summary>
    internal int LeaderFlushes { get; private set; }

    /// <summary>Runs a scenario on three nodes.</summary>
    /// <param name="story">The scenario.</param>
    /// <param name="seed">The simulation's seed.</param>
    /// <param name="observer">The observer of one follower's database.</param>
    internal static void Play(Func<DataWorld, Task> story, ulong seed = 1, IWriterObserver? observer = null) =>
        MemoryCluster.Play(
            async nodes =>
            {
                var world = new DataWorld(nodes, observer);
                await nodes.StartThreeAsync();
                await world.DatabaseAt("a").AgreeAsync(cancellation: CancellationToken.None);
                await story(world);
                foreach (ClusterSource source in world._sources)
                {
                    await source.DisposeAsync();
                }
            },
            seed
        );

    internal SqliteDatabase DatabaseAt(string node) => new(Nodes.Nodes[node].Group(), _machines[node]);

    /// <summary>Deletes the data of a stopped node.</summary>
    internal void Wipe(string node) => (_disks[node], Nodes.Disks[node]) = (new MemoryDisk(), new MemoryDisk());

    internal Task DelayAsync(double milliseconds) => Nodes.World.DelayAsync(TimeSpan.FromMilliseconds(milliseconds));

    /// <summary>
    /// Creates the data source of a newly started application. Its sockets are closed when the simulation ends.
    /// </summary>
    internal GraftDataSource Connect(string settings = "")
    {
        string text = $"Host={string.Join(',', _disks.Keys.Select(MemoryCluster.At))};{settings}";
        var seams = new ClientSeams
        {
            Network = Nodes.Network.At(Program),
            Time = Nodes.World.Time,
            Seed = (ulong)_sources.Count + 1,
        };
        _sources.Add(new ClusterSource(new GraftConnectionStringBuilder(text), Nodes.World.Time, seams));
        return new GraftDataSource(text, _sources[^1]);
    }

    /// <summary>Drops the traffic in flight between the applications and a node.</summary>
    internal void Reset(string node) => Nodes.Network.Reset(Program, node);

    /// <summary>Disconnects the applications from a node.</summary>
    internal void Silence(string node)
    {
        Nodes.Network.Cut(Program, node);
        Nodes.Network.Reset(Program, node);
    }

    /// <summary>Reconnects the applications to a node.</summary>
    internal void Hear(string node) => Nodes.Network.Heal(Program, node);

    /// <summary>Blocks all traffic between the applications and the nodes.</summary>
    internal void CutOff()
    {
        foreach (string node in _disks.Keys)
        {
            Nodes.Network.Cut(Program, node);
        }
    }

    /// <summary>
    /// Drops the traffic in flight between the applications and the nodes, and restores connectivity.
    /// </summary>
    internal void Heal()
    {
        foreach (string node in _disks.Keys)
        {
            Nodes.Network.Reset(Program, node);
            Nodes.Network.Heal(Program, node);
        }
    }
}
