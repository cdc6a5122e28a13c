using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Responds to requests while the node is starting. Like rqlite, reports only that the node is alive.
/// </summary>
internal static class StartupResponses
{
    // rqlite's status for a store that isn't open yet. rqlite clients expect the leader field.
    private const string Status = """{"store":{"open":false,"ready":false,"leader":{"node_id":"","addr":""}}}""";

    /// <summary>Responds to a request.</summary>
    /// <param name="context">The request.</param>
    /// <param name="isWaiting">Whether the node has no data and is waiting for a cluster.</param>
    /// <param name="console">The console, which shows the same state to users. Null if the console is off.</param>
    internal static Task ServeAsync(HttpContext context, bool isWaiting, ConsolePage? console)
    {
        string path = context.Request.Path.Value ?? "";
        bool isGet = context.Request.Method == HttpMethods.Get || context.Request.Method == HttpMethods.Head;
        return isGet && console is not null && ConsolePage.IsAt(path) ? console.ServeAsync(context)
            : isGet && path == "/livez" ? HttpText.WriteAsync(context, "ok")
            : isGet
            && path.StartsWith("/readyz", StringComparison.Ordinal)
            && context.Request.Query.ContainsKey("noleader")
                ? HttpText.WriteAsync(context, "[+]node ok")
            : isGet && path == "/status" ? HttpText.WriteAsync(context, Status, "application/json; charset=utf-8")
            : Failures.RejectAsync(
                context,
                isWaiting
                    ? "this node has no data and is waiting to join or bootstrap a cluster"
                    : "this node is starting"
            );
    }
}
