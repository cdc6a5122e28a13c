using Google.Protobuf;
using Graft.Client;
using Graft.Testing;
using MemoryPack;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Graft.Guide.Tests;

/// <summary>Runs the serializers of docs/library/serialization.md.</summary>
public sealed class SerializerTests
{
    [Fact]
    public async Task MemoryPack_carries_commands_and_results()
    {
        var node = new InMemoryRaftNode<Scoreboard, Score, long>(
            new Scoreboard(),
            new MemoryPackFormat<Score>(),
            new MemoryPackFormat<long>()
        );
        await node.ProposeAsync(new Score("ada", 3));

        Assert.Equal(7, await node.ProposeAsync(new Score("ada", 4)));
    }

    [Fact]
    public void Both_serializers_reject_a_member_that_a_newer_version_added()
    {
        byte[] memoryPack = MemoryPackSerializer.Serialize(new NewerScore("ada", 3, "chess"));
        byte[] protobuf = [.. new Restock { Item = "bolt" }.ToByteArray(), 3 << 3, 1];

        Assert.Throws<MemoryPackSerializationException>(() => new MemoryPackFormat<Score>().Deserialize(memoryPack));
        Assert.Throws<InvalidDataException>(() => new ProtobufFormat<Restock>(Restock.Parser).Deserialize(protobuf));
    }

    [Fact]
    public void MemoryPack_reads_a_command_from_before_a_member_was_added() =>
        Assert.Equal(
            new NewerScore("ada", 3, null),
            new MemoryPackFormat<NewerScore>().Deserialize(MemoryPackSerializer.Serialize(new Score("ada", 3)))
        );

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_hosted_node_accepts_protobuf_from_the_application_and_from_a_remote_client()
    {
        using CancellationTokenSource limit = HangLimit.Start();
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-guide-");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection([
            new("Graft:DataDirectory", directory.FullName),
            new("Graft:Found", "true"),
        ]);
        Serializers.AddWarehouse(builder);
        using IHost host = builder.Build();
        await host.StartAsync(limit.Token);
        try
        {
            var warehouse = host.Services.GetRequiredService<RaftNode<Warehouse, Restock, StockLevel>>();
            GraftNode node = await warehouse.StartedAsync(limit.Token);
            await using var client = new GraftClient(new ClientOptions { Seeds = [node.Address] });

            StockLevel local = await warehouse.ProposeAsync(new Restock { Item = "bolt", Count = 2 }, limit.Token);
            long remote = await Serializers.RestockRemotelyAsync(client);

            Assert.Equal((2, 7), (local.Count, remote));
        }
        finally
        {
            await host.StopAsync(limit.Token);
            directory.Delete(recursive: true);
        }
    }
}

[MemoryPackable]
partial record NewerScore(string Player, long Points, string? Game);
