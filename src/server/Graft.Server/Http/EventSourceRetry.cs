using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Reports a temporary failure to a browser's subscription to row changes.</summary>
/// <remarks>
/// <c>EventSource</c> gives up for good on any status other than 200, but reconnects when a stream ends
/// (https://html.spec.whatwg.org/multipage/server-sent-events.html). So a 429 or 503 becomes a stream with one
/// event.
/// </remarks>
internal static class EventSourceRetry
{
    internal const string ChangesPath = "/api/v1/changes";
    internal const string ContentType = "text/event-stream";

    /// <summary>Sets the client's reconnection delay to one second.</summary>
    internal const string RetryField = "retry: 1000\n";

    internal static bool AppliesTo(HttpRequest request) =>
        request.Path.Value == ChangesPath
        && HttpMethods.IsGet(request.Method)
        && request.Headers.Accept.ToString().Contains(ContentType, StringComparison.OrdinalIgnoreCase);

    internal static Task RespondAsync(HttpContext context, string message)
    {
        context.Response.StatusCode = StatusCodes.Status200OK;
        context.Response.Headers.CacheControl = "no-store";

        // A new connection lets a load balancer choose another node.
        if (HttpProtocol.IsHttp11(context.Request.Protocol))
        {
            context.Response.Headers.Connection = "close";
        }

        var data = new JsonObject
        {
            ["op"] = "error",
            ["code"] = "unavailable",
            ["error"] = message,
        };
        string retry = context.Response.Headers.RetryAfter is [{ } seconds] ? $"retry: {seconds}000\n" : RetryField;

        // An event without an ID at the start of a stream may clear the client's last event ID.
        string last = context.Request.Headers["Last-Event-ID"].ToString();
        string id = last.Length > 0 && last.All(static c => char.IsAsciiDigit(c) || c == '.') ? $"id: {last}\n" : "";
        return HttpText.WriteAsync(context, $"{retry}{id}event: error\ndata: {data.ToJsonString()}\n\n", ContentType);
    }
}
