using Graft.Network;

namespace Graft.LibraryBench;

/// <summary>Graft with default options and commands as bytes.</summary>
internal sealed class GraftBytesNode : ILibraryNode
{
    private readonly GraftGroup _group;
    private readonly Machine _machine;

    private GraftBytesNode(GraftGroup group, Machine machine) => (_group, _machine) = (group, machine);

    public long AppliedBytes => _machine.Bytes;

    internal static async Task<ILibraryNode> StartAsync(NodeSetup setup)
    {
        var options = new NodeOptions
        {
            DataDirectory = setup.Directory,
            Listen = new NodeAddress(NodeSetup.Host, setup.Port),
            Found = setup.Index == 0,
        };
        if (!options.Found)
        {
            options.Join.Add(new NodeAddress(NodeSetup.Host, setup.Ports[0]));
        }

        var machine = new Machine();
        GraftNode node = await GraftNode.StartAsync(options, () => machine);
        return new GraftBytesNode(node.Group(), machine);
    }

    public ValueTask<bool> IsLeaderAsync() => new(_group.IsLeader);

    public async ValueTask WriteAsync(byte[] command) =>
        await _group.WriteAsync(command, cancellation: CancellationToken.None);

    private sealed class Machine : IStateMachine
    {
        internal long Bytes { get; private set; }

        public ValueTask ApplyAsync(CommandBatch batch)
        {
            for (int i = 0; i < batch.Count; i++)
            {
                Bytes += batch[i].Length;
            }

            return default;
        }

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            new(BitConverter.GetBytes(Bytes));

        public ValueTask<IStateImage> CaptureAsync() => new(new Image(Bytes));

        public async ValueTask RestoreAsync(Stream image)
        {
            byte[] saved = new byte[sizeof(long)];
            await image.ReadExactlyAsync(saved);
            Bytes = BitConverter.ToInt64(saved);
        }
    }

    private sealed class Image(long bytes) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            image.WriteAsync(BitConverter.GetBytes(bytes), cancellation);

        public void Dispose() { }
    }
}
