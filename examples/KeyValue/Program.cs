using Graft;
using Graft.AspNetCore;
using StoreNode = Graft.IRaftNode<Store, Change, Outcome>;

// A key-value store with standard HTTP conditional requests. A key's version is the ETag, If-Match performs a
// compare-and-set, and If-None-Match: * writes only if the key does not exist.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddGraft<Store, Change, Outcome>(builder.Configuration.GetSection("Graft"));
builder.Services.AddHealthChecks();
WebApplication app = builder.Build();
app.UseGraftFailures();

// These paths have two segments, so that they can't be mistaken for keys.
app.MapHealthChecks("/health/live", new() { Predicate = check => check.Tags.Contains("live") });
app.MapHealthChecks("/health/ready", new() { Predicate = check => check.Tags.Contains("ready") });

app.MapGet(
    "/{key}",
    async (string key, bool? stale, StoreNode node, HttpResponse response, CancellationToken cancellationToken) =>
    {
        ReadConsistency consistency = stale is true ? ReadConsistency.Local : ReadConsistency.Linearizable;
        Entry? entry = await node.ReadAsync(store => store.Find(key), consistency, cancellationToken);
        response.Headers.ETag = Tag(entry?.Version);
        return entry is null ? Results.NotFound() : Results.Text(entry.Value);
    }
);

app.MapPut("/{key}", async (string key, HttpRequest request, StoreNode node, CancellationToken cancellationToken) =>
{
    using var body = new StreamReader(request.Body);
    string value = await body.ReadToEndAsync(cancellationToken);
    return await ChangeAsync(key, value, request, node, cancellationToken);
});

app.MapDelete("/{key}", (string key, HttpRequest request, StoreNode node, CancellationToken cancellationToken) =>
    ChangeAsync(key, value: null, request, node, cancellationToken)
);

await app.RunAsync();

static async Task<IResult> ChangeAsync(
    string key,
    string? value,
    HttpRequest request,
    StoreNode node,
    CancellationToken cancellationToken
)
{
    if (!TryReadCondition(request.Headers, out ulong? expected))
    {
        return Results.BadRequest(
            "If-Match must be a single ETag from an earlier response, If-None-Match must be *, and the two "
                + "cannot be combined."
        );
    }

    Outcome outcome = await node.ProposeAsync(new Change(key, value, expected), cancellationToken);
    request.HttpContext.Response.Headers.ETag = Tag(outcome.Version);
    return outcome.IsDone ? Results.NoContent() : Results.StatusCode(StatusCodes.Status412PreconditionFailed);
}

// Reject any condition that cannot be parsed. Ignoring the condition would make the write unconditional.
static bool TryReadCondition(IHeaderDictionary headers, out ulong? expected)
{
    (string match, string noneMatch) = (headers.IfMatch.ToString(), headers.IfNoneMatch.ToString());
    bool isVersion = ulong.TryParse(match.Trim('"'), out ulong version) && version > 0;
    expected =
        isVersion ? version
        : noneMatch == "*" ? 0
        : null;
    return (isVersion || match.Length == 0) && noneMatch is "" or "*" && !(isVersion && noneMatch == "*");
}

static string? Tag(ulong? version) => version is > 0 ? $"\"{version}\"" : null;
