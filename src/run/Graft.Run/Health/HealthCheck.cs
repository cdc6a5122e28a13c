namespace Graft.Run;

/// <summary>The HTTP request that <c>--health</c> describes. It is always sent to the loopback interface.</summary>
/// <param name="Url">The path and the application's port. The host appears only in the <c>Host</c> header.</param>
internal sealed record HealthCheck(Uri Url)
{
    internal static readonly TimeSpan DefaultGrace = TimeSpan.FromMinutes(5);

    /// <summary>How long a starting application may take to pass its first check.</summary>
    internal TimeSpan Grace { get; init; } = DefaultGrace;

    /// <summary>Parses a path, or a URL of the form <c>http://HOST:PORT/PATH</c>.</summary>
    /// <param name="text">The value of <c>--health</c>.</param>
    /// <param name="port">The application's HTTP port according to <c>--listen</c>, or null if there is none.</param>
    /// <exception cref="FormatException">The value is invalid. The message shows the expected format.</exception>
    internal static HealthCheck Parse(string text, int? port)
    {
        const string Scheme = "http://";
        string full = text.StartsWith('/') ? $"{Scheme}127.0.0.1{text}" : text;
        if (
            !full.StartsWith(Scheme, StringComparison.Ordinal)
            || full.Any(static character => char.IsWhiteSpace(character) || char.IsControl(character))
            || !Uri.TryCreate(full, UriKind.Absolute, out Uri? url)
            || url is { UserInfo.Length: > 0 } or { Port: 0 }
        )
        {
            throw new FormatException(
                $"invalid value '{text}'. Expected a path such as /health, or a URL such as "
                    + "http://localhost:8001/health."
            );
        }

        // Uri doesn't distinguish a missing port from port 80.
        bool hasPort =
            !url.IsDefaultPort || full[Scheme.Length..].Split('/', '?')[0].EndsWith(":80", StringComparison.Ordinal);
        return hasPort ? new HealthCheck(url)
            : port is { } known ? new HealthCheck(new UriBuilder(url) { Port = known }.Uri)
            : throw new FormatException(
                "the application's port is unknown. Add --listen, or specify a URL such as "
                    + "http://localhost:8001/health."
            );
    }
}
