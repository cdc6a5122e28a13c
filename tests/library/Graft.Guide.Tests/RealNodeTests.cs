using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;
using Graft.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Shards;

namespace Graft.Guide.Tests;

/// <summary>Runs the guide's samples on a node with a real disk.</summary>
[Trait("Tier", "All")]
public sealed class RealNodeTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-guide-");
    private readonly CancellationTokenSource _limit = HangLimit.Start();

    private NodeOptions Options =>
        new()
        {
            DataDirectory = Path.Join(_directory.FullName, "node"),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
        };

    [Fact]
    public async Task The_sharded_store_keeps_each_key_in_its_own_group()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection([
            new("Graft:DataDirectory", Options.DataDirectory),
            new("Graft:Listen", "127.0.0.1:0"),
            new("Graft:Found", "true"),
        ]);
        builder.Services.AddGraft(builder.Configuration.GetSection("Graft"));
        Array.ForEach(ShardedStore.Groups, id => builder.Services.AddGraftGroup(id, _ => new Shard()));
        using IHost host = builder.Build();
        await host.StartAsync(_limit.Token);
        HostedNode hosted = host.Services.GetRequiredService<HostedNode>();
        GraftNode node = await hosted.StartedAsync(_limit.Token);
        var store = new ShardedStore(hosted);
        string[] keys = [.. Enumerable.Range(0, 20).Select(i => $"key {i}")];

        await Task.WhenAll(keys.Select(key => store.SetAsync(key, key, _limit.Token)));

        Assert.Equal(ShardedStore.Groups.ToHashSet(), keys.Select(ShardedStore.GroupOf).ToHashSet());
        foreach (GroupId id in ShardedStore.Groups)
        {
            QueryResult result = await node.Group(id).QueryAsync("key 0"u8.ToArray());
            Assert.Equal(id != ShardedStore.GroupOf("key 0"), result.Answer.Span.SequenceEqual("null"u8));
        }

        Assert.Equal("key 1", await store.GetAsync("key 1", _limit.Token));
        Assert.Equal("key 1", await store.SetAsync("key 1", value: null, _limit.Token));
        Assert.Null(await store.GetAsync("key 1", _limit.Token));
        await host.StopAsync(_limit.Token);
    }

    [Fact]
    public async Task The_disk_counter_keeps_its_count_and_its_sessions_across_a_restart()
    {
        string path = Path.Join(_directory.FullName, "counter.db");
        WriteOptions first;
        await using (GraftNode node = await GraftNode.StartAsync(Options, () => new DiskCounter(path), _limit.Token))
        {
            first = new() { Session = await node.Group().OpenSessionAsync(TimeSpan.FromHours(1)), Sequence = 1 };
            await node.Group().WriteAsync(new byte[1], first);
            await Requests.SnapshotAsync(node.Group());
            await node.Group().WriteAsync(new byte[1], first with { Sequence = 2 });
        }

        await using GraftNode again = await GraftNode.StartAsync(Options, () => new DiskCounter(path), _limit.Token);
        WriteResult repeated = await again.Group().WriteAsync(new byte[1], first);
        QueryResult count = await again.Group().QueryAsync(default);

        Assert.Equal(1, BinaryPrimitives.ReadInt64LittleEndian(repeated.Answer.Span));
        Assert.Equal(2, BinaryPrimitives.ReadInt64LittleEndian(count.Answer.Span));
    }

    [Fact]
    public async Task The_disk_counter_is_restored_from_a_backup()
    {
        string backup = Path.Join(_directory.FullName, "counter.backup");
        string database = Path.Join(_directory.FullName, "counter.db");
        await using (
            GraftNode node = await GraftNode.StartAsync(Options, () => new DiskCounter(database), _limit.Token)
        )
        {
            await node.Group().WriteAsync(new byte[1]);
            await Operations.BackUpAsync(node, backup);
            await node.Group().WriteAsync(new byte[1]);
        }

        NodeOptions options = Options;
        options.DataDirectory += "-restored";
        ClusterId cluster = Operations.Restore(backup, options.DataDirectory);
        await using GraftNode restored = await GraftNode.StartAsync(
            options,
            () => new DiskCounter($"{database}2"),
            _limit.Token
        );
        WriteResult next = await restored.Group().WriteAsync(new byte[1]);

        Assert.Equal(cluster, restored.Cluster);
        Assert.Equal(2, BinaryPrimitives.ReadInt64LittleEndian(next.Answer.Span));
    }

    [Fact]
    public async Task The_id_of_a_deleted_group_cannot_be_reused()
    {
        await using GraftNode node = await GraftNode.StartAsync(Options, (GroupId _) => new Shard(), _limit.Token);
        await Hosting.CreateGroupAsync(node);

        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() => Hosting.CreateGroupAsync(node));

        Assert.Equal(RejectReason.NoSuchGroup, rejected.Reason);
    }

    public void Dispose()
    {
        _limit.Dispose();
        _directory.Delete(recursive: true);
    }
}
