using System.Text;
using Graft.Pages;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests that a starting node reports its state and rejects data requests.</summary>
public sealed class StartupResponsesTests
{
    [Theory]
    [InlineData("GET", "/livez", "", 200, "ok\n")]
    [InlineData("GET", "/readyz", "?noleader", 200, "[+]node ok\n")]
    [InlineData("GET", "/readyz", "", 503, "this node is starting\n")]
    [InlineData("GET", "/status", "?pretty", 200, "{\"store\":{\"open\":false,")]
    [InlineData("GET", "/db/query", "?q=SELECT+1", 503, "this node is starting\n")]
    [InlineData("POST", "/db/execute", "", 503, "this node is starting\n")]
    [InlineData("GET", "/ui/", "", 200, "<!doctype html>")]
    public async Task A_node_that_starts_says_so(string method, string path, string query, int status, string answer)
    {
        using var body = new MemoryStream();
        var context = new DefaultHttpContext
        {
            Request =
            {
                Method = method,
                Path = path,
                QueryString = new QueryString(query),
            },
            Response = { Body = body },
        };

        await StartupResponses.ServeAsync(context, isWaiting: false, new ConsolePage(ConsoleFiles.Current));
        await context.Response.BodyWriter.FlushAsync(TestContext.Current.CancellationToken);

        Assert.Equal(status, context.Response.StatusCode);
        Assert.StartsWith(answer, Encoding.UTF8.GetString(body.ToArray()), StringComparison.Ordinal);
        Assert.Equal(status == 503 ? "rejected" : "", context.Response.Headers["X-Graft-Outcome"].ToString());
    }
}
