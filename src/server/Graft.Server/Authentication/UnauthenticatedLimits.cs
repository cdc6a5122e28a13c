namespace Graft.Server;

/// <summary>
/// The resource limits for unauthenticated clients, for every protocol over HTTP (docs/internals/security.md, section
/// 7). They are separate from the budgets that authenticated clients share.
/// </summary>
/// <remarks>
/// The native protocol's handshake is limited to 1 KiB and 5 s (see <see cref="Network.WireLimits"/>).
/// </remarks>
internal static class UnauthenticatedLimits
{
    /// <summary>The maximum size of a body, of a WebSocket's first message, and of credentials.</summary>
    internal const int BytesMax = 4 << 10;

    /// <summary>The maximum number of pending password checks across all clients.</summary>
    internal const int LoginsMax = 1024;

    /// <summary>The total memory for the headers of requests that aren't authenticated yet.</summary>
    internal const long HeadsBytesMax = 64 << 20;

    /// <summary>The timeout for receiving the headers, the body, or a WebSocket's first message.</summary>
    internal static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(10);
}
