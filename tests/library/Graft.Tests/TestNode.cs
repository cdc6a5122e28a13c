using Graft.Consensus;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft.Tests;

/// <summary>One node of a <see cref="TestCluster"/>.</summary>
internal sealed class TestNode(TestCluster cluster, NodeId id) : IPeers
{
    private NodeRuntime? _runtime;

    internal NodeId Id => id;

    /// <summary>The disk that the node uses from its next start.</summary>
    internal IDisk Disk { get; set; } = new MemoryDisk();

    internal bool IsRunning => _runtime is not null;

    internal TimeProvider? Time { get; set; }

    internal NodeRuntime Runtime => _runtime!;

    internal TestMachine Machine { get; private set; } = new();

    /// <summary>An optional factory for a state machine to use instead of <see cref="Machine"/>.</summary>
    internal Func<IStateMachine>? Machines { get; set; }

    /// <summary>The state machine created at the last start.</summary>
    internal IStateMachine? MachineMade { get; private set; }

    /// <summary>The logger that the node uses from its next start.</summary>
    internal ILogger? Logger { get; set; }

    /// <summary>The duration of the node's next fsync.</summary>
    internal TimeSpan FlushTime { get; set; }

    /// <summary>The group's election timeout, from the node's next start.</summary>
    internal TimeSpan ElectionTimeout { get; set; } = TimeSpan.FromMilliseconds(500);

    internal GroupActor Actor => Runtime.Find(TestCluster.Group)!;

    internal void Start(bool isFounder)
    {
        var seams = new NodeSeams
        {
            Disk = Disk,
            Time = Time ?? cluster.World.Time,
            Network = cluster.Bytes,
            Seed = cluster.NextSeed(),
            Context = cluster.World,
            FlushTime = () => FlushTime,
        };
        var runtime = NodeRuntime.Open(seams, new NodeIdentity(new ClusterId(7), id), "a test");
        if (isFounder)
        {
            runtime.Bootstrap([TestCluster.Group]);
        }

        if (Logger is { } logger)
        {
            runtime.WriteTo(logger);
        }

        Machine = new TestMachine();
        MachineMade = Machines?.Invoke() ?? Machine;
        var setup = new GroupSetup
        {
            Machine = MachineMade,
            Settings = cluster.Settings,
            ElectionTimeout = ElectionTimeout,
        };
        runtime.Start(this, group => group == TestCluster.Group ? setup : null);
        runtime.FindOrCreate(TestCluster.Group);
        _runtime = runtime;
    }

    internal async Task StopAsync()
    {
        NodeRuntime stopping = Runtime;
        _runtime = null;
        await stopping.StopAsync();
    }

    /// <summary>Deletes the log segments. The node must be stopped.</summary>
    internal void LoseLog()
    {
        foreach (string file in Disk.ListFiles("log"))
        {
            Disk.Delete($"log/{file}");
        }
    }

    internal async Task<string> WriteAsync(string command, WriteOptions options = default)
    {
        WriteResult result = await Actor.WriteAsync(
            WriteForm.Command,
            TestCluster.Encode(command),
            options,
            CancellationToken.None
        );
        return TestCluster.Text(result.Answer);
    }

    internal async Task<string> ReadAsync(ReadConsistency consistency)
    {
        QueryResult result = await Actor.ReadAsync(
            consistency,
            ReadOnlyMemory<byte>.Empty,
            default,
            CancellationToken.None
        );
        return TestCluster.Text(result.Answer);
    }

    bool IPeers.Send(GroupId group, in Message message, ReadOnlySpan<StoredEntry> entries)
    {
        if (_runtime is null)
        {
            return false;
        }

        cluster.Deliver(group, message, entries);
        return true;
    }

    // Behaves as if connected nodes exchanged heartbeats that are never lost.
    Instant IPeers.HeardAt(NodeId node) => cluster.IsReached(node, id) ? Runtime.Clock.Now : cluster.CutAt(node, id);

    Incarnation IPeers.IncarnationOf(NodeId node) =>
        cluster.IsReached(node, id)
            ? cluster.Nodes.Find(other => other.Id == node)!.Runtime.Incarnation
            : Incarnation.Unknown;

    void IPeers.FetchSnapshot(GroupActor group, Snapshot snapshot, NodeId from)
    {
        TestNode? holder = cluster.Nodes.Find(node => node.Id == from);
        cluster.Later(20, () =>
        {
            if (holder is not { IsRunning: true } || _runtime is null)
            {
                group.SnapshotFetchFailed(snapshot.Last);
                return;
            }

            using SnapshotReader reader = holder.Runtime.Snapshots.Open(TestCluster.Group, snapshot.Last);
            using SnapshotReceiver receiver = Runtime.Snapshots.OpenReceive(TestCluster.Group, reader.Snapshot);
            byte[] bytes = new byte[reader.FileBytes];
            reader.ReadRaw(0, bytes);
            receiver.Write(0, bytes);
            receiver.Complete();
            group.SnapshotFetched(snapshot.Last);
        });
    }

    void IPeers.AbandonSnapshot(GroupId group, EntryId last)
    {
        // The snapshot arrives anyway and is then ignored.
    }
}
