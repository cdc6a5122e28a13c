using System.Net.Http.Headers;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Responds to requests while the node is starting. Data requests wait, because many clients never retry. Other
/// requests learn only that the node is alive, as in rqlite.
/// </summary>
internal static class StartupResponses
{
    // rqlite's status for a store that isn't open yet. rqlite clients expect the leader field.
    private const string Status = """{"store":{"open":false,"ready":false,"leader":{"node_id":"","addr":""}}}""";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // libSQL clients can neither set a timeout nor retry.
    private static readonly TimeSpan LibsqlTimeout = TimeSpan.FromMinutes(1);

    private static readonly string[] DataPrefixes =
    [
        "/db/",
        "/dump",
        "/graft.v1.",
        "/api/v1/transactions",
        "/api/v1/sessions",
        "/api/v1/outcome",
        EventSourceRetry.ChangesPath,
    ];

    /// <summary>Delays a data request until the node has started or is stopping, or the request times out.</summary>
    internal static async ValueTask HoldAsync(
        HttpContext context,
        RequestGate gate,
        TimeSpan defaultTimeout,
        TimeProvider time
    )
    {
        if (
            !gate.IsStarting()
            || UsesSecret(context.Request)
            || !(IsLibsql(context) || IsForData(context.Request.Path.Value ?? ""))
        )
        {
            return;
        }

        long began = time.GetTimestamp();
        TimeSpan timeout = TimeoutOf(context.Request, IsLibsql(context) ? LibsqlTimeout : defaultTimeout);
        while (gate.IsStarting() && !gate.IsDraining && time.GetElapsedTime(began) < timeout)
        {
            await Task.Delay(PollInterval, time, context.RequestAborted);
        }

        if (!IsLibsql(context))
        {
            TimeSpan held = time.GetElapsedTime(began);
            context.Features.Set(new HeldTime(held, HasTimedOut: held >= timeout));
        }
    }

    // The cluster secret needs no current accounts, so that an operator can use a node that never catches up.
    private static bool UsesSecret(HttpRequest request) =>
        AuthenticationHeaderValue.TryParse(request.Headers.Authorization, out AuthenticationHeaderValue? header)
        && header.Scheme == RequestProof.Scheme
        && RequestProof.TryRead(header.Parameter) is { Login.Kind: LoginKind.Secret };

    private static bool IsLibsql(HttpContext context) =>
        context.WebSockets.IsWebSocketRequest
        || context.Request.Path.Value is ['/', 'v', >= '1' and <= '3', ..]
        || (context.Request.Path.Value is "/" && HttpMethods.IsPost(context.Request.Method));

    private static bool IsForData(string path) =>
        path != RpcApi.StatusPath
        && Array.Exists(DataPrefixes, prefix => path.StartsWith(prefix, StringComparison.Ordinal));

    private static TimeSpan TimeoutOf(HttpRequest request, TimeSpan defaultTimeout)
    {
        var parameters = QueryParameters.Parse(request.QueryString.Value, OptionTable.Default);
        if (!parameters.Has("timeout") && request.Query.ContainsKey("timeout"))
        {
            // The value is invalid, so the request would fail in any case.
            return TimeSpan.Zero;
        }

        TimeSpan timeout = RpcApi.IsAt(request.Path.Value ?? "")
            ? RpcCall.TimeoutOf(request)
            : parameters.Duration("timeout");
        return timeout > TimeSpan.Zero ? timeout : defaultTimeout;
    }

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
            && DrainResponses.SkipsChecks(context.Request)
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
