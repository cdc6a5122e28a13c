using Graft.AspNetCore;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Microsoft.AspNetCore.Builder;
using Shards;

namespace Graft.Guide.Tests;

static class Hosting
{
    public static void AddBank(WebApplicationBuilder builder)
    {
        builder.Services.AddGraft<Bank, BankCommand, Receipt>(builder.Configuration.GetSection("Graft"));
    }

    public static void AddTrimmedCounter(WebApplicationBuilder builder)
    {
        builder.Services.AddGraft<Counter, Add, long>(
            builder.Configuration.GetSection("Graft"),
            CounterJson.Default.Add,
            CounterJson.Default.Int64
        );
    }

    public static void MapHealthChecks(WebApplication app)
    {
        // Restart the node if /livez fails. Send it no requests while /readyz fails.
        app.MapHealthChecks("/livez", new() { Predicate = check => check.Tags.Contains("live") });
        app.MapHealthChecks("/readyz", new() { Predicate = check => check.Tags.Contains("ready") });
    }

    public static void MapCounter(WebApplication app)
    {
        app.UseGraftFailures();
        app.MapPost("/{amount}", async (long amount, IRaftNode<Counter, Add, long> node) =>
            await node.ProposeAsync(new Add(amount))
        );
    }

    public static async Task StartWithoutHostAsync()
    {
        var options = new NodeOptions
        {
            DataDirectory = "data/a",
            Listen = NodeAddress.Parse("127.0.0.1:4101"),
            Found = true, // Bootstraps the cluster. On the other nodes, add this node's address to Join instead.
        };
        await using GraftNode node = await GraftNode.StartAsync(options, () => new Shard());

        GraftGroup group = node.Group();
        await group.WriteAsync(Shard.Put("color", "green"));
        QueryResult color = await group.QueryAsync("color"u8.ToArray());
    }

    public static async Task StartWithGroupsAsync(NodeOptions options)
    {
        await using GraftNode node = await GraftNode.StartAsync(options, (GroupId id) => new Shard());
    }

    public static async Task CreateGroupAsync(GraftNode node)
    {
        GraftGroup tenant = await node.CreateGroupAsync(new GroupId(200));
        await tenant.WriteAsync(Shard.Put("plan", "trial"));
        await node.DeleteGroupAsync(tenant.Id);
    }

    public static void AddCounters(WebApplicationBuilder builder)
    {
        builder.Services.AddGraftGroups<Counter, Add, long>(id => id.Value is >= 1000 and < 1_000_000);
    }

    public static async Task UseCountersAsync(RaftGroups<Counter, Add, long> counters)
    {
        RaftNode<Counter, Add, long> counter = await counters.CreateAsync(new GroupId(1042));
        await counter.ProposeAsync(new Add(5));
        long total = await counters.Get(new GroupId(1042)).ProposeAsync(new Add(1));
        await counters.DeleteAsync(new GroupId(1042));
    }

    public static async Task CallRemotelyAsync()
    {
        await using var client = new GraftClient(new ClientOptions { Seeds = [NodeAddress.Parse("10.0.0.1:4101")] });
        long total = await client.ProposeAsync<Add, long>(new Add(5));
        long doubled = await client.AskAsync<Times, long>(new Times(2));
    }

    public static async Task StartPythonAsync(NodeOptions options)
    {
        var python = new ExternalOptions { Arguments = { "bank.py" } };
        GraftNode node = await GraftNode.StartAsync(options, () => ExternalStateMachine.LongLived("python3", python));
    }
}
