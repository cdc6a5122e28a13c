using Graft.Pages;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Serves the console's static files at <c>/ui/</c>. They are the same for all users, so they need no authentication.
/// </summary>
internal sealed class ConsolePage(ConsoleFiles files)
{
    internal const string Root = "/ui";

    // The page has no inline script or style, loads nothing from other origins, and can't be framed.
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        + "img-src 'self' data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

    private const string Forever = "public, max-age=31536000, immutable";

    internal static bool IsAt(string path) => path == Root || path.StartsWith($"{Root}/", StringComparison.Ordinal);

    /// <summary>Handles <c>GET</c> and <c>HEAD</c>.</summary>
    internal async Task ServeAsync(HttpContext context)
    {
        (HttpRequest request, HttpResponse response) = (context.Request, context.Response);
        string path = request.Path.Value!;
        bool isPage = !Path.HasExtension(path) || path == $"{Root}/{ConsoleFiles.Index}";
        string[] selected = isPage || request.PathBase.HasValue ? FindSelectedDatabases(request) : [];
        if (selected is [var first, var second, ..])
        {
            response.StatusCode = StatusCodes.Status400BadRequest;
            await HttpText.WriteAsync(context, DatabaseSelector.Conflict(first, second).Message);
            return;
        }

        // The page shows only the database in its parameter "db", so every other selector is converted to that one.
        string query =
            selected is [var database] && !GroupNames.IsDefault(database)
                ? $"?db={Uri.EscapeDataString(database)}"
                : "";
        if (request.PathBase.Value is { Length: > 0 } prefix)
        {
            string up = string.Concat(Enumerable.Repeat("../", (prefix + path).AsSpan().Count('/') - 1));
            response.Redirect($"{up}ui/{query}");
            return;
        }

        if (path == Root)
        {
            // The page uses relative URLs so that the console also works behind a proxy that adds a path prefix.
            response.Redirect($"ui/{query}", permanent: false);
            return;
        }

        if (query.Length > 0 && request.QueryString.Value?.StartsWith("?db=", StringComparison.Ordinal) != true)
        {
            response.Redirect(query);
            return;
        }

        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";
        response.Headers["Cross-Origin-Resource-Policy"] = "same-origin";
        string name = path[(Root.Length + 1)..];
        ConsoleFile? file = files.Find(name, out bool isFixed);
        if (file is null && Path.HasExtension(name))
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            await HttpText.WriteAsync(context, $"console file not found: {name}");
            return;
        }

        file ??= files.Find(ConsoleFiles.Index, out _)!;
        await SendAsync(context, file, isFixed);
    }

    // The host name and the path prefix have been converted to headers. The page itself reports an invalid name.
    private static string[] FindSelectedDatabases(HttpRequest request) =>
        [
            .. request
                .Headers[DatabaseSelector.Header]
                .Select(static each => Uri.UnescapeDataString(each ?? ""))
                .Concat(OptionTable.DatabaseKeys.SelectMany(key => request.Query[key]).OfType<string>())
                .Distinct(GroupNames.Comparer),
        ];

    private static async Task SendAsync(HttpContext context, ConsoleFile file, bool isFixed)
    {
        HttpResponse response = context.Response;
        bool isPacked = context
            .Request.Headers.AcceptEncoding.ToString()
            .Contains("gzip", StringComparison.OrdinalIgnoreCase);
        string tag = $"\"{file.Tag}{(isPacked ? "-gzip" : "")}\"";
        response.Headers.ETag = tag;
        response.Headers.CacheControl = isFixed ? Forever : "no-cache";
        response.Headers.Vary = "Accept-Encoding";
        if (context.Request.Headers.IfNoneMatch.ToString().Contains(tag, StringComparison.Ordinal))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        ReadOnlyMemory<byte> body = isPacked ? file.Packed : file.Bytes;
        if (isPacked)
        {
            response.Headers.ContentEncoding = "gzip";
        }

        response.ContentType = file.Type;
        response.ContentLength = body.Length;
        await response.BodyWriter.WriteAsync(body, context.RequestAborted);
    }
}
