using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Accepts Hrana WebSockets.</summary>
/// <param name="desk">The resources shared by all streams.</param>
/// <param name="logins">Authenticates clients.</param>
/// <param name="stopping">Canceled when the server stops.</param>
internal sealed class HranaSockets(HranaResources desk, HttpLogins logins, CancellationToken stopping)
{
    // Newest first. A client that requests no subprotocol uses version 1.
    private static readonly string[] Versions = ["hrana3-protobuf", "hrana3", "hrana2", "hrana1"];

    // Keep-alive frames to a dead machine go unacknowledged, which makes the OS close the connection. We don't wait for
    // a pong, because the Go client reads nothing while idle and never sends one.
    private static readonly TimeSpan Beat = TimeSpan.FromSeconds(15);

    /// <summary>Returns the options for accepting a socket.</summary>
    internal static WebSocketAcceptContext AcceptContextFor(string? version) =>
        new()
        {
            SubProtocol = version,
            KeepAliveInterval = Beat,
            KeepAliveTimeout = Timeout.InfiniteTimeSpan,
        };

    /// <summary>Serves a socket until it closes.</summary>
    internal async Task ServeAsync(RequestContext exchange)
    {
        IList<string> asked = exchange.Http.WebSockets.WebSocketRequestedProtocols;
        string? version = Array.Find(Versions, asked.Contains);
        if (version is null && asked.Count > 0)
        {
            string known = string.Join(", ", Versions);
            await exchange.RespondAsync(
                StatusCodes.Status400BadRequest,
                $"a WebSocket speaks one of these here: {known}"
            );
            return;
        }

        // The socket takes its slot only after authentication. Check availability now, because an HTTP status is a
        // clearer error.
        string share = exchange.Share;
        if (!desk.Sockets.TryReserve(share, 1))
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, HranaResources.TooManySockets);
        }

        desk.Sockets.Release(share, 1);
        using WebSocket socket = await exchange.Http.WebSockets.AcceptWebSocketAsync(AcceptContextFor(version));
        await using var served = new HranaSocket(socket, exchange, desk, logins, isProtobuf: version == Versions[0]);
        await served.RunAsync(stopping);
    }
}
