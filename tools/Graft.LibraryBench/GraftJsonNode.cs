using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Graft.LibraryBench;

/// <summary>Graft in a generic host, with default options and typed commands that are serialized as JSON.</summary>
internal sealed class GraftJsonNode : ILibraryNode
{
    private readonly RaftNode<Machine, Put, long> _node;
    private readonly Total _total;

    private GraftJsonNode(RaftNode<Machine, Put, long> node, Total total) => (_node, _total) = (node, total);

    public long AppliedBytes => _total.Bytes;

    internal static async Task<ILibraryNode> StartAsync(NodeSetup setup)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection().AddEnvironmentVariables();
        builder.Configuration["Graft:DataDirectory"] = setup.Directory;
        builder.Configuration["Graft:Listen"] = NodeSetup.AddressOf(setup.Port);
        builder.Configuration["Graft:Found"] = setup.Index == 0 ? "true" : "false";
        if (setup.Index > 0)
        {
            builder.Configuration["Graft:Join:0"] = NodeSetup.AddressOf(setup.Ports[0]);
        }

        var total = new Total();
        builder.Services.AddSingleton(total);
        builder.Services.AddGraft<Machine, Put, long>(builder.Configuration.GetSection("Graft"));
        IHost host = builder.Build();
        await host.StartAsync();
        RaftNode<Machine, Put, long> node = host.Services.GetRequiredService<RaftNode<Machine, Put, long>>();
        await node.StartedAsync(CancellationToken.None);
        return new GraftJsonNode(node, total);
    }

    public ValueTask<bool> IsLeaderAsync() => new(_node.Group.IsLeader);

    public async ValueTask WriteAsync(byte[] command) =>
        await _node.ProposeAsync(new Put(command), CancellationToken.None);

    private sealed record Put(byte[] Data);

    private sealed class Total
    {
        internal long Bytes { get; set; }
    }

    private sealed class Machine(Total total) : IStateMachine<Put, long>
    {
        public long Apply(Put command, AppliedAt at) => total.Bytes += command.Data.Length;

        public void Save(Stream snapshot) => snapshot.Write(BitConverter.GetBytes(total.Bytes));

        public void Load(Stream snapshot)
        {
            using var reader = new BinaryReader(snapshot, System.Text.Encoding.UTF8, leaveOpen: true);
            total.Bytes = reader.ReadInt64();
        }
    }
}
