using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Graft.Server;

/// <summary>The limits that the web server applies to a request before any handler runs.</summary>
internal static class RequestLimits
{
    /// <summary>
    /// The longest allowed pause in a request body. Also applies before the first byte, since the client may still be
    /// producing the data.
    /// </summary>
    internal static readonly TimeSpan BodyPauseMax = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a connection may be idle, before its first request or between requests. The web server's default.
    /// </summary>
    internal static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(130);

    /// <summary>The maximum size of a request's URL.</summary>
    internal const int AddressBytesMax = 512 * 1024;

    /// <summary>The error for a longer URL.</summary>
    internal static readonly string LongUrl =
        $"The URL exceeds the limit of {AddressBytesMax >> 10} KiB. Send the SQL in the body of a POST "
        + "request instead.\n";

    private const int OtherHeadersBytesMax = 32 * 1024;

    /// <summary>The maximum size of a request's URL and headers.</summary>
    internal const int HeadBytesMax = AddressBytesMax + OtherHeadersBytesMax;

    /// <summary>
    /// The read-ahead limit of every connection, authenticated or not. These bytes are buffered before the memory
    /// budget can refuse the request, so the limit is small. The kernel buffers the rest.
    /// </summary>
    internal const int ReadAheadBytes = 32 * 1024;

    private const int ConnectionWindowBytes = 128 * 1024;

    // The protocol's minimum is 64 KiB minus one byte (RFC 9113, 6.9.2), and one request must not use the whole
    // connection window.
    private const int StreamReadAheadBytes = 96 * 1024;

    // The web server's default. Enforced once a body has taken longer than the allowed pause.
    private const double BodyBytesPerSecondMin = 240;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    internal static bool HasLongUrl(HttpContext context) =>
        context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Length > AddressBytesMax;

    internal static void Set(KestrelServerLimits limits, long bodyBytesMax)
    {
        limits.KeepAliveTimeout = IdleMax;
        limits.MaxRequestBodySize = bodyBytesMax;
        limits.MinRequestBodyDataRate = new MinDataRate(BodyBytesPerSecondMin, BodyPauseMax + CheckInterval);

        // The URL may contain a SQL statement (GET /db/query?q=…). HTTP/2 sends the URL as a header. Its clients
        // learn only the total limit (SETTINGS_MAX_HEADER_LIST_SIZE), and the other two limits cause a protocol error
        // without a message. All three are therefore equal, and HasLongUrl applies the limit of the URL.
        limits.MaxRequestLineSize = HeadBytesMax;
        limits.Http2.MaxRequestHeaderFieldSize = HeadBytesMax;
        limits.MaxRequestHeadersTotalSize = HeadBytesMax;
        limits.Http2.InitialConnectionWindowSize = ConnectionWindowBytes;
        limits.Http2.InitialStreamWindowSize = StreamReadAheadBytes;

        // Legitimate clients send their headers at once. A slow client is only trying to keep the connection open.
        limits.RequestHeadersTimeout = UnauthenticatedLimits.TimeMax;
    }
}
