using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Responds to requests while the node is starting. Like rqlite, reports only that the node is alive.
/// </summary>
internal static class StartupResponses
{
    // rqlite's status for a store that isn't open yet. Its clients look for the leader in it.
    private const string Status = """{"store":{"open":false,"ready":false,"leader":{"node_id":"","addr":""}}}""";

    /// <summary>Responds to a request.</summary>
    /// <param name="context">The request.</param>
    /// <param name="isWaiting">Whether the node has no data and is waiting for a cluster.</param>
    /// <param name="console">The console, which shows the same state to users. Null if it is off.</param>
    internal static Task ServeAsync(HttpContext context, bool isWaiting, ConsolePage? console)
    {
        string path = context.Request.Path.Value ?? "";
        bool asks = context.Request.Method == HttpMethods.Get || context.Request.Method == HttpMethods.Head;
        return asks && console is not null && ConsolePage.IsAt(path) ? console.ServeAsync(context)
            : asks && path == "/livez" ? HttpText.WriteAsync(context, "ok")
            : asks
            && path.StartsWith("/readyz", StringComparison.Ordinal)
            && context.Request.Query.ContainsKey("noleader")
                ? HttpText.WriteAsync(context, "[+]node ok")
            : asks && path == "/status" ? HttpText.WriteAsync(context, Status, "application/json; charset=utf-8")
            : Failures.RejectAsync(
                context,
                isWaiting ? "this node has no data and waits for a cluster" : "this node is starting"
            );
    }
}
