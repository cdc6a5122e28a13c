using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The paths at which a node serves drivers.</summary>
internal static class DriverPaths
{
    /// <summary>The path of the driver protocol.</summary>
    internal const string Frames = "/v4-graft";

    /// <summary>The prefix of the JSON protocol that the Python driver of release 0.6.0 uses.</summary>
    internal const string Json = "/v3-graft";

    internal static bool Match(HttpRequest request) =>
        request.Path.Value == Frames || request.Path.StartsWithSegments(Json, StringComparison.Ordinal);
}
