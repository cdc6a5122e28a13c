using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Server;

/// <summary>Continues a client's trace (W3C Trace Context), and adds the route to ASP.NET Core's metrics.</summary>
/// <remarks>Tags follow OpenTelemetry's conventions for HTTP. The URL is omitted: it may contain SQL.</remarks>
internal static class RequestTelemetry
{
    /// <summary>The meter of <c>http.server.request.duration</c>.</summary>
    internal const string MeterName = "Microsoft.AspNetCore.Hosting";

    private const string Route = "http.route";

    // The length of a traceparent of version 00.
    private const int KnownLength = 55;

    private static readonly ActivitySource Source = new(GroupMeters.SourceName);

    /// <summary>Starts the parent span of a request's writes, if the request has a valid <c>traceparent</c>.</summary>
    /// <remarks>If the host traces ASP.NET Core itself, the request already has such a span.</remarks>
    internal static Activity? Begin(HttpContext context) =>
        Source.HasListeners()
        && Activity.Current is not { Source.Name.Length: > 0 }
        && ParentOf(context.Request.Headers) is { } parent
            ? Source.Begin("HTTP", ActivityKind.Server, parent)
            : null;

    /// <summary>Returns the client's span, or null if <c>traceparent</c> is missing or invalid.</summary>
    internal static ActivityContext? ParentOf(IHeaderDictionary headers)
    {
        // Later versions may append fields ("Versioning of traceparent"), which .NET's parser rejects.
        string? text = headers.TraceParent is [var only] ? only : null;
        if (text is { Length: > KnownLength } and not ['0', '0', ..] && text[KnownLength] == '-')
        {
            text = text[..KnownLength];
        }

        return ActivityContext.TryParse(text, headers.TraceState, isRemote: true, out ActivityContext parent)
            ? parent
            : null;
    }

    internal static void SetRoute(HttpContext context, Activity? span, string route)
    {
        context.Features.Get<IHttpMetricsTagsFeature>()?.Tags.Add(new(Route, route));
        if (span is not null)
        {
            span.DisplayName = $"{context.Request.Method} {route}";
            span.SetTag("http.request.method", context.Request.Method).SetTag(Route, route);
        }
    }

    internal static void End(HttpContext context, Activity? span)
    {
        int status = context.Response.StatusCode;
        span?.SetTag("http.response.status_code", status)
            .SetStatus(status >= StatusCodes.Status500InternalServerError ? ActivityStatusCode.Error : default)
            .End();
    }
}
