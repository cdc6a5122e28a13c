// An embedded node for NativeAotTests. It reads one request per line and prints one response per line.
using System.Runtime.CompilerServices;
using Graft;
using Graft.AotProcess;
using Graft.DataProtection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Logging.AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
builder.Services.AddGraft<Counter, Add, long>(
    builder.Configuration.GetSection("Graft"),
    CounterJson.Default.Add,
    CounterJson.Default.Int64
);
builder.Services.AddDataProtection().SetApplicationName("aot").PersistKeysToGraft();

using IHost host = builder.Build();
await host.StartAsync();
var counter = host.Services.GetRequiredService<RaftNode<Counter, Add, long>>();
IDataProtector protector = host.Services.GetDataProtector("test");
GraftNode node = await counter.StartedAsync();
Console.WriteLine($"started {node.Address} {node.Cluster} {node.Origin} {RuntimeFeature.IsDynamicCodeSupported}");

while (await Console.In.ReadLineAsync() is { } line)
{
    try
    {
        Console.WriteLine(
            line.Split(' ') switch
            {
                ["increment"] => $"{await counter.ProposeAsync(new Add(1))}",
                ["field"] => $"{await counter.ProposeAsync(new Add(1, new Lossy { Field = 1 }))}",
                ["read-only"] => $"{await counter.ProposeAsync(new Add(1, new Lossy { ReadOnly = { 1 } }))}",
                ["protect", string text] => protector.Protect(text),
                ["unprotect", string text] => protector.Unprotect(text),
                _ => "unknown request",
            }
        );
    }
    catch (Exception rejected) when (rejected is GraftException or System.Text.Json.JsonException or ArgumentException)
    {
        Console.WriteLine($"error: {rejected.Message}");
    }
}

await host.StopAsync();
