using System.Text;
using Graft;

// A port of Tiny Raft's word tracker to Graft, with the same environment variables and the same two endpoints. Set
// ASPNETCORE_URLS to use a port other than 8000.
NodeOptions options;
try
{
    options = TinyRaft.ReadOptions(Environment.GetEnvironmentVariable);
}
catch (FormatException exception)
{
    await Console.Error.WriteLineAsync(exception.Message);
    return 1;
}

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.WebHost.UseUrls(builder.Configuration["urls"] ?? "http://*:8000");
await using GraftNode node = await GraftNode.StartAsync(options, () => new WordTracker());
await using WebApplication app = builder.Build();

app.MapPost("/word", async (HttpRequest request, CancellationToken cancellationToken) =>
{
    var word = new MemoryStream();
    await request.Body.CopyToAsync(word, cancellationToken);
    return await RespondAsync(async () =>
    {
        await node.Group().WriteAsync(word.ToArray(), default, cancellationToken);
        return Results.StatusCode(StatusCodes.Status201Created);
    });
});

app.MapGet("/word/", (CancellationToken cancellationToken) => RespondAsync(async () =>
    {
        QueryResult words = await node.Group().QueryAsync(default, cancellation: cancellationToken);
        return Results.Text(words.Answer.Span, "text/plain", StatusCodes.Status202Accepted);
    }));

Console.WriteLine(
    $"{Environment.GetEnvironmentVariable("NODE_ID") ?? node.Id.ToString()} is listening on {node.Address}"
);
await app.RunAsync();
return 0;

static async Task<IResult> RespondAsync(Func<Task<IResult>> call)
{
    try
    {
        return await call();
    }
    catch (GraftException failure)
    {
        return Results.Text(failure.Message, "text/plain", Encoding.UTF8, StatusCodes.Status500InternalServerError);
    }
}
