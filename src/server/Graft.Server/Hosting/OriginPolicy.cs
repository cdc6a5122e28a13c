using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// The origins whose web pages may call the server, and the CORS headers that tell browsers so
/// (https://fetch.spec.whatwg.org/#http-cors-protocol).
/// </summary>
/// <remarks>
/// <c>Access-Control-Allow-Credentials</c> is never sent, so a page must authenticate with its own token or password.
/// </remarks>
/// <param name="allowed">The allowed origins. <c>*</c> allows any.</param>
internal sealed class OriginPolicy(IEnumerable<string> allowed)
{
    private const string Any = "*";

    // libSQL clients send a version header, and send their token even to a node without authentication.
    private const string AllowedHeaders =
        "Content-Type, Idempotency-Key, Last-Event-ID, X-Libsql-Client-Version, Cache-Control, "
        + "X-Namespace, X-Graft-Database-Id, Authorization";

    private const string ExposedHeaders =
        "X-Graft-Database-Id, X-Graft-Error, X-Graft-Index, X-Graft-Level, X-Graft-Note, X-Graft-Outcome, "
        + "X-Graft-Transaction, X-Graft-Write, X-RQLITE-SERVED-BY, X-RQLITE-VERSION, Retry-After";

    private const string PreflightSeconds = "600";

    private readonly HashSet<string> _origins = new(allowed.Select(Normalize), StringComparer.OrdinalIgnoreCase);

    internal bool AllowsAny => _origins.Contains(Any);

    /// <summary>Whether a request has no origin, or comes from a page of this server.</summary>
    /// <param name="origin">The Origin header, or empty.</param>
    /// <param name="authority">The request's host with the port.</param>
    internal static bool IsOwn(string origin, string authority) =>
        origin.Length == 0
        || (
            Uri.TryCreate(origin, UriKind.Absolute, out Uri? page)
            && page.Authority.Equals(authority, StringComparison.OrdinalIgnoreCase)
        );

    internal bool Allows(string origin) => AllowsAny || _origins.Contains(origin);

    internal void SetHeaders(HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.AccessControlAllowMethods = "OPTIONS, GET, POST, DELETE";
        headers.AccessControlAllowHeaders = AllowedHeaders;
        if (_origins.Count == 0)
        {
            return;
        }

        headers.Vary = "Origin";
        string origin = context.Request.Headers.Origin.ToString();
        if (origin.Length > 0 && Allows(origin))
        {
            headers.AccessControlAllowOrigin = origin;
            headers.AccessControlExposeHeaders = ExposedHeaders;
            headers.AccessControlMaxAge = PreflightSeconds;
        }
    }

    /// <summary>
    /// Rejects a write with a password that the browser may have added by itself, if only <c>*</c> allows the page.
    /// Returns the status and reason for a rejection, or null to accept.
    /// </summary>
    /// <remarks>
    /// Browsers remember Basic credentials and attach them to WebSockets and form posts, which need no preflight. A
    /// JSON request needs one, and the preflight doesn't permit remembered credentials.
    /// </remarks>
    internal (int Status, string Why)? ValidateCredentials(HttpContext context)
    {
        HttpRequest request = context.Request;
        string origin = request.Headers.Origin.ToString();
        if (IsOwn(origin, request.Host.Value ?? "") || _origins.Contains(origin))
        {
            return null;
        }

        bool needsNoPreflight =
            context.WebSockets.IsWebSocketRequest
            || (
                HttpMethods.IsPost(request.Method)
                && request.ContentType?.StartsWith("application/json", StringComparison.OrdinalIgnoreCase) != true
            );
        return
            needsNoPreflight
            && request.Headers.Authorization.ToString().StartsWith("Basic", StringComparison.OrdinalIgnoreCase)
            ? (
                StatusCodes.Status403Forbidden,
                $"origin '{origin}' is allowed only by *, so this request can't use a password. Use a token, or "
                    + $"start the node with --allow-origin {origin}"
            )
            : null;
    }

    // Browsers send an origin in ASCII, without a default port or a trailing slash.
    private static string Normalize(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? origin) && origin is { Host.Length: > 0, AbsolutePath: "/" }
            ? $"{origin.Scheme}://{(origin.HostNameType == UriHostNameType.Dns ? origin.IdnHost : origin.Host)}"
                + (origin.IsDefaultPort ? "" : $":{origin.Port}")
            : text;
}
