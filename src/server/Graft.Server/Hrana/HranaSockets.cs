using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Accepts Hrana WebSockets.</summary>
/// <param name="resources">The resources shared by all streams.</param>
/// <param name="logins">Authenticates clients.</param>
/// <param name="stopping">Canceled when the server stops.</param>
internal sealed class HranaSockets(HranaResources resources, HttpLogins logins, CancellationToken stopping)
{
    // Newest first. A client that requests no subprotocol uses version 1.
    private static readonly string[] Versions = ["hrana3-protobuf", "hrana3", "hrana2", "hrana1"];

    // Keep-alive frames to a dead machine go unacknowledged, which makes the OS close the connection. We don't wait for
    // a pong, because the Go client reads nothing while idle and never sends one.
    private static readonly TimeSpan KeepAlivePeriod = TimeSpan.FromSeconds(15);

    private volatile bool _mayFinish = true;

    /// <summary>Lets a stopping server close the sockets that still have open transactions.</summary>
    internal void AbandonTransactions() => _mayFinish = false;

    /// <summary>Returns the options for accepting a socket.</summary>
    internal static WebSocketAcceptContext AcceptContextFor(string? version) =>
        new()
        {
            SubProtocol = version,
            KeepAliveInterval = KeepAlivePeriod,
            KeepAliveTimeout = Timeout.InfiniteTimeSpan,
        };

    /// <summary>Accepts and serves a WebSocket. Completes when the socket closes.</summary>
    internal async Task ServeAsync(RequestContext exchange)
    {
        if (stopping.IsCancellationRequested)
        {
            await Failures.RejectAsync(exchange.Http, "this node is stopping");
            return;
        }

        IList<string> requested = exchange.Http.WebSockets.WebSocketRequestedProtocols;
        string? version = Array.Find(Versions, requested.Contains);
        if (version is null && requested.Count > 0)
        {
            string known = string.Join(", ", Versions);
            await exchange.RespondAsync(
                StatusCodes.Status400BadRequest,
                $"unsupported WebSocket subprotocol; supported subprotocols are {known}"
            );
            return;
        }

        // The socket reserves a slot only after authentication. Check availability now, because an HTTP status is a
        // clearer error.
        string share = exchange.Share;
        if (!resources.Sockets.TryReserve(share, 1))
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, HranaResources.TooManySockets);
        }

        resources.Sockets.Release(share, 1);
        using WebSocket socket = await exchange.Http.WebSockets.AcceptWebSocketAsync(AcceptContextFor(version));
        await using var served = new HranaSocket(
            socket,
            exchange,
            resources,
            logins,
            isProtobuf: version == Versions[0],
            stopping
        );
        await served.RunAsync(() => _mayFinish);
    }
}
