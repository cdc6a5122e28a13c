using System.Buffers;
using System.Net;
using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace Graft.LibraryBench;

/// <summary>dotNext with its TCP transport and its write-ahead log, tuned for throughput.</summary>
internal sealed class DotNextNode : ILibraryNode
{
    // With the default of 150 ms, a node that waits for a busy core can start an election.
    private const int ElectionTimeoutMilliseconds = 1000;

    private readonly IRaftCluster _cluster;
    private readonly Machine _machine;

    private DotNextNode(IRaftCluster cluster, Machine machine) => (_cluster, _machine) = (cluster, machine);

    public long AppliedBytes => _machine.Bytes;

    internal static async Task<ILibraryNode> StartAsync(NodeSetup setup, bool followersFlushFirst)
    {
        var machine = new Machine(new DirectoryInfo(Path.Join(setup.Directory, "snapshots")));
        await machine.RestoreAsync();
        var options = new WriteAheadLog.Options
        {
            Location = setup.Directory,
            ChunkSize = 4 << 20,
            MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
            ConcurrencyLevel = 1024,
        };
        WriteAheadLog log = followersFlushFirst
            ? new FlushingLog(options, machine)
            : new WriteAheadLog(options, machine);
        var configuration = new RaftCluster.TcpConfiguration(new IPEndPoint(IPAddress.Loopback, setup.Port))
        {
            ConfigurationStorage = null,
            ColdStart = false,
            LowerElectionTimeout = ElectionTimeoutMilliseconds,
            UpperElectionTimeout = ElectionTimeoutMilliseconds * 3 / 2,
        };
        AddMembers((InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage!, setup.Ports);
        var cluster = new RaftCluster(configuration) { AuditTrail = log };
        await cluster.StartAsync(CancellationToken.None);
        return new DotNextNode(cluster, machine);
    }

    public ValueTask<bool> IsLeaderAsync() => new(_cluster.Leader is { IsRemote: false });

    public ValueTask WriteAsync(byte[] command) => _cluster.ReplicateAsync(command, token: CancellationToken.None);

    private static void AddMembers(InMemoryClusterConfigurationStorage<EndPoint> storage, IEnumerable<int> ports)
    {
        InMemoryClusterConfigurationStorage<EndPoint>.Builder members = storage.CreateInitialConfigurationBuilder();
        foreach (int port in ports)
        {
            members.Add(new IPEndPoint(IPAddress.Loopback, port));
        }

        members.Build();
    }

    /// <summary>
    /// Makes a follower flush entries before it acknowledges them, so that an acknowledged write is on the disks of a
    /// majority. With dotNext's own log, only the leader flushes first.
    /// </summary>
    private sealed class FlushingLog(WriteAheadLog.Options options, Machine machine)
        : WriteAheadLog(options, machine),
            IAuditTrail<IRaftLogEntry>
    {
        async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
            ILogEntryProducer<TEntry> entries,
            long startIndex,
            bool skipCommitted,
            CancellationToken token
        )
        {
            await AppendAsync(entries, startIndex, skipCommitted, token);
            await FlushAsync(token);
        }
    }

    private sealed class Machine(DirectoryInfo location) : SimpleStateMachine(location)
    {
        // 64 MiB of 256-byte commands, which is Graft's default snapshot interval.
        private const int EntriesPerSnapshot = 1 << 18;

        internal long Bytes { get; private set; }

        protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
        {
            if (entry.TryGetPayload(out ReadOnlySequence<byte> payload))
            {
                Bytes += payload.Length;
            }

            return new ValueTask<bool>(entry.Index % EntriesPerSnapshot == 0);
        }

        protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token) =>
            writer.Invoke(BitConverter.GetBytes(Bytes), token);

        protected override async ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token) =>
            Bytes = BitConverter.ToInt64(await File.ReadAllBytesAsync(snapshotFile.FullName, token));
    }
}
