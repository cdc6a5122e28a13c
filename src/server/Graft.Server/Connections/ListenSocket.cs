using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Graft.Server;

/// <summary>A web server's listening socket, which a shutdown closes while requests are still served.</summary>
internal sealed class ListenSocket
{
    // SOL_SOCKET and SO_BINDTOIFINDEX, which needs no privileges since Linux 5.7.
    private const int SocketLevel = 1;
    private const int BindToInterface = 62;

    /// <summary>The time for a proxy to complete a handshake and send its request.</summary>
    internal static readonly TimeSpan HandshakeTime = TimeSpan.FromMilliseconds(100);

    private Socket? _socket;

    /// <summary>Whether a connection waits to be accepted.</summary>
    internal bool HasBacklog => _socket!.Poll(0, SelectMode.SelectRead);

    /// <summary>Creates the socket, which the caller owns.</summary>
    internal Socket Bind(EndPoint endpoint) =>
        _socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);

    /// <summary>On Linux, refuses new connection attempts, but lets the handshakes in progress complete.</summary>
    /// <remarks>
    /// Closing the socket resets the connections in its backlog, whose clients have already sent a request and can't
    /// safely resend it. A socket that is bound to a nonexistent interface matches no new SYN, but keeps its backlog.
    /// </remarks>
    /// <returns>Whether the system supports this.</returns>
    internal bool TryStopHandshakes()
    {
        if (!OperatingSystem.IsLinux())
        {
            return false;
        }

        try
        {
            _socket!.SetRawSocketOption(SocketLevel, BindToInterface, BitConverter.GetBytes(int.MaxValue));
            return true;
        }
        catch (SocketException)
        {
            // Only a connection that arrives at the moment of closing is reset.
            return false;
        }
    }

    /// <summary>Refuses new connections. Accepted ones stay open.</summary>
    internal void Close() => _socket!.Dispose();
}
