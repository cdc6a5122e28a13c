using System.Text.Json;
using System.Text.Json.Serialization;
using Graft;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
var options = builder.Configuration.GetSection("Graft");
builder.Services.AddGraft<Counter, Add, long>(options, Json.Default.Add, Json.Default.Int64);
builder.Services.AddHostedService<Ticker>();
await builder.Build().RunAsync();

record Add(long Amount);

// Every node gets the same commands in the same order, so every node has the same total.
class Counter : IStateMachine<Add, long>
{
    private long _total;

    public long Apply(Add command, AppliedAt at) => _total += command.Amount;

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, _total, Json.Default.Int64);

    public void Load(Stream snapshot) => _total = JsonSnapshot.Load(snapshot, Json.Default.Int64);
}

// Generates the JSON code at build time, so that the application can be trimmed and published with Native AOT.
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Add))]
[JsonSerializable(typeof(long))]
partial class Json : JsonSerializerContext;

// Each node adds 1 to the counter every second. Commands can be proposed on any node.
class Ticker(RaftNode<Counter, Add, long> counter) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stopping)
    {
        for (; ; await Task.Delay(1000, stopping))
        {
            try
            {
                Console.WriteLine($"total {await counter.ProposeAsync(new Add(1), stopping)}");
            }
            catch (GraftException failure)
            {
                Console.WriteLine(failure.Message);
            }
        }
    }
}
