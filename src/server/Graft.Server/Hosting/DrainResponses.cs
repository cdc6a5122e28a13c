using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Adjusts responses while a node is draining, that is, still serving clients but steering them elsewhere.
/// </summary>
internal static class DrainResponses
{
    /// <summary>Adds <c>Connection: close</c> to an HTTP/1.1 response, unless the request opens a WebSocket.</summary>
    /// <returns>
    /// Whether the request is libSQL's health check or a readiness probe without <c>noleader</c>, which must be
    /// rejected while draining.
    /// </returns>
    internal static bool IsRefused(HttpContext context)
    {
        if (HttpProtocol.IsHttp11(context.Request.Protocol) && !context.WebSockets.IsWebSocketRequest)
        {
            context.Response.Headers.Connection = "close";
        }

        return context.Request.Path == "/health"
            || (
                context.Request.Path.StartsWithSegments("/readyz", StringComparison.Ordinal)
                && !SkipsChecks(context.Request)
            );
    }

    /// <summary>Returns whether a readiness probe has the option <c>noleader</c>.</summary>
    internal static bool SkipsChecks(HttpRequest request) =>
        QueryParameters.Parse(request.QueryString.Value, RouteOptions.Ready) is { Refusal: null } parameters
        && parameters.Has("noleader");
}
