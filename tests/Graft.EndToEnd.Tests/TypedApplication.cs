using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// An application with typed commands. It uses only the API of the last release, so that it can also be loaded with
/// that release's assemblies.
/// </summary>
internal static class TypedApplication
{
    private static CancellationToken None => CancellationToken.None;

    internal enum Shipping
    {
        Standard,
        Express,
    }

    /// <summary>Starts a node, and returns a function that performs the named operation on it.</summary>
    /// <param name="arguments">The configuration.</param>
    /// <param name="hasNotes">Whether to run the application's release that adds a property.</param>
    internal static Task<Func<string, Task<string>>> StartAsync(string[] arguments, bool hasNotes) =>
        hasNotes
            ? StartAsync<NotedOrder>(arguments, static note => new(2, Shipping.Express, [new("a")], note))
            : StartAsync<Order>(arguments, static _ => new(2, Shipping.Express, [new("a")]));

    private static async Task<Func<string, Task<string>>> StartAsync<T>(string[] arguments, Func<string?, T> create)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = arguments });
        builder.Services.AddGraft<Counter<T>, T, long>(builder.Configuration.GetSection("Graft"));
        IHost host = builder.Build();
        await host.StartAsync(None);
        RaftNode<Counter<T>, T, long> node = host.Services.GetRequiredService<RaftNode<Counter<T>, T, long>>();
        return async operation =>
        {
            try
            {
                return operation switch
                {
                    "send" => $"{await node.ProposeAsync(create(null), None)}",
                    "send a note" => $"{await node.ProposeAsync(create("note"), None)}",
                    "count" => $"{await node.ReadAsync(static counter => counter.Count, cancellation: None)}",
                    "loaded" => $"{await node.ReadAsync(static counter => counter.Loaded, cancellation: None)}",
                    "snapshot" => $"{await node.Group.TakeSnapshotAsync()}",
                    "halted" => $"{(await node.StartedAsync(None)).Group().Halted?.Message}",
                    "ready" => $"{(await (await node.StartedAsync(None)).StatusAsync()).IsReady}",
                    "lead" => await LeadAsync(),
                    _ => await StopAsync(),
                };
            }
            catch (GraftException failure)
            {
                return failure.Message;
            }
        };

        async Task<string> LeadAsync()
        {
            if (!node.Group.IsLeader)
            {
                await node.Group.TransferLeadershipAsync(node.Node.Id, cancellation: None);
            }

            return $"{node.Group.IsLeader}";
        }

        async Task<string> StopAsync()
        {
            await host.StopAsync(None);
            await ((IAsyncDisposable)host).DisposeAsync();
            return "";
        }
    }

    internal sealed record Item(string Name);

    internal sealed record Order(int Count, Shipping Shipping, Item[] Items);

    internal sealed record NotedOrder(int Count, Shipping Shipping, Item[] Items, string? Note = null);

    internal sealed class Counter<T> : IStateMachine<T, long>
    {
        internal long Count { get; private set; }

        /// <summary>The count in the last snapshot that was loaded.</summary>
        internal long Loaded { get; private set; }

        public long Apply(T command, AppliedAt at) => ++Count;

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, Count);

        public void Load(Stream snapshot) => Loaded = Count = JsonSerializer.Deserialize<long>(snapshot);
    }
}
