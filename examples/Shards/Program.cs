using Graft;
using Graft.AspNetCore;
using Graft.Consensus;
using Shards;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddGraft(builder.Configuration.GetSection("Graft"));
builder.Services.AddSingleton<ShardedStore>();
foreach (GroupId id in ShardedStore.Groups)
{
    builder.Services.AddGraftGroup(id, _ => new Shard());
}

WebApplication app = builder.Build();
app.UseGraftFailures();

app.MapGet("/keys/{key}", async (string key, ShardedStore store, CancellationToken cancellationToken) =>
    await store.GetAsync(key, cancellationToken) is { } value ? Results.Text(value) : Results.NotFound()
);
app.MapPut("/keys/{key}", async (string key, Stream body, ShardedStore store, CancellationToken cancellationToken) =>
{
    using var reader = new StreamReader(body);
    await store.SetAsync(key, await reader.ReadToEndAsync(cancellationToken), cancellationToken);
    return Results.NoContent();
});
app.MapDelete("/keys/{key}", async (string key, ShardedStore store, CancellationToken cancellationToken) =>
    await store.SetAsync(key, value: null, cancellationToken) is null ? Results.NotFound() : Results.NoContent()
);
app.MapGet("/voters", async (HostedNode host, CancellationToken cancellationToken) =>
{
    GraftNode node = await host.UntilUpAsync(cancellationToken);
    return ShardedStore.Groups.ToDictionary(id => id.Value, id => node.Group(id).Members.IncomingVoters.Length);
});

await app.RunAsync();
