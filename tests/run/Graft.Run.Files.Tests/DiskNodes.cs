using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

/// <summary>Three nodes on one thread and in virtual time, with their files on the real disk.</summary>
internal sealed class DiskNodes(WorldContext world, string root) : IAsyncDisposable
{
    // The log size that triggers a snapshot, and the journal size that triggers a checkpoint.
    private const int BytesMax = 16 << 20;

    private static readonly string[] Names = ["a", "b", "c"];

    private readonly MemoryNetwork _network = new();
    private readonly List<GraftNode> _nodes = [];
    private readonly List<PageStateMachine> _machines = [];

    internal GraftNode Leader => _nodes.Single(static node => node.Group().IsElected);

    public async ValueTask DisposeAsync()
    {
        foreach (GraftNode node in _nodes)
        {
            await node.DisposeAsync();
        }
    }

    internal async Task StartAsync()
    {
        foreach (string name in Names)
        {
            var options = new NodeOptions
            {
                Listen = At(name),
                Found = _nodes.Count == 0,
                SnapshotLogBytes = BytesMax,
            };
            if (_nodes.Count > 0)
            {
                options.Join.Add(At(Names[0]));
            }

            string directory = Path.Combine(root, name);
            Directory.CreateDirectory(Path.Combine(directory, "log"));
            var seams = new NodeSeams
            {
                Disk = new FileDisk(Path.Combine(directory, "log")),
                Time = world.Time,
                Seed = (ulong)_nodes.Count + 1,
                Network = _network.At(name),
                Context = world,
            };
            var machine = new PageStateMachine(
                new PageOptions
                {
                    Directory = Path.Combine(directory, "state"),
                    Inline = true,
                    JournalBytesMax = BytesMax,
                },
                world.Time
            );
            _machines.Add(machine);
            _nodes.Add(await GraftNode.StartAsync(options, seams, _ => machine, CancellationToken.None));
        }
    }

    /// <summary>Waits until all nodes have caught up, then compares digests of all pages.</summary>
    internal async Task CompareAsync()
    {
        var digests = new List<UInt128>();
        LogIndex last = (await Leader.Group().WaitAsync(cancellation: TestContext.Current.CancellationToken)).Applied;
        foreach ((GraftNode node, PageStateMachine machine) in _nodes.Zip(_machines))
        {
            await node.Group()
                .WaitAsync(ReadConsistency.AtLeast(last), cancellation: TestContext.Current.CancellationToken);
            using IStateDigest? digest = await machine.BeginDigestAsync();
            digests.Add(await digest!.ComputeAsync(CancellationToken.None));
        }

        Assert.Single(digests.Distinct());
    }

    private static NodeAddress At(string host) => new(host, 4001);
}
