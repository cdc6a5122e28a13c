using Graft;
using Graft.Grpc;
using Microsoft.AspNetCore.Server.Kestrel.Core;

// With the argument "say", followed by words and node URLs, the program runs as a client. Otherwise the program runs a
// node.
if (args is ["say", .. string[] arguments])
{
    ILookup<bool, string> areNodes = arguments.ToLookup(static word =>
        word.StartsWith("http", StringComparison.Ordinal)
    );
    var options = new GraftGrpcClientOptions();

    // Environment variables can set the options, for example Words_DefaultTimeout=00:01:00.
    new ConfigurationBuilder().AddEnvironmentVariables("Words_").Build().Bind(options);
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

// gRPC requires HTTP/2. Without TLS, Kestrel supports HTTP/2 only on endpoints that allow no other protocol.
builder.WebHost.ConfigureKestrel(static kestrel =>
    kestrel.ConfigureEndpointDefaults(static endpoint => endpoint.Protocols = HttpProtocols.Http2)
);

// Without this filter, ASP.NET Core logs every call.
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);

builder.Services.AddGraft<Words, Say, int>(builder.Configuration.GetSection("Graft"));
builder.Services.AddGraftGrpc();

WebApplication app = builder.Build();
app.MapGraftGrpc();
await app.RunAsync();
