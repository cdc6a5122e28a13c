using Graft;
using Graft.Grpc;
using Microsoft.AspNetCore.Server.Kestrel.Core;

// After "say" come words and addresses of nodes. Without it the program is a node itself.
if (args is ["say", .. string[] said])
{
    ILookup<bool, string> areNodes = said.ToLookup(static word => word.StartsWith("http", StringComparison.Ordinal));
    var options = new GraftGrpcClientOptions();
    foreach (string node in areNodes[true])
    {
        options.Addresses.Add(new Uri(node));
    }

    using var cluster = new GraftGrpcClient(options);
    foreach (string word in areNodes[false])
    {
        await cluster.ProposeAsync<Say, int>(new Say(word));
    }

    Heard heard = await cluster.AskAsync<AskLongest, Heard>(new AskLongest(3));
    Console.WriteLine($"{heard.Count} words, the longest: {string.Join(' ', heard.Longest)}");
    return;
}

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// gRPC needs HTTP/2, which a server without TLS speaks only if it speaks nothing else.
builder.WebHost.ConfigureKestrel(static kestrel =>
    kestrel.ConfigureEndpointDefaults(static endpoint => endpoint.Protocols = HttpProtocols.Http2)
);

// Or there is a line for each call.
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);

builder.Services.AddGraft<Words, Say, int>(builder.Configuration.GetSection("Graft"));
builder.Services.AddGraftGrpc();

WebApplication app = builder.Build();
app.MapGraftGrpc();
await app.RunAsync();
