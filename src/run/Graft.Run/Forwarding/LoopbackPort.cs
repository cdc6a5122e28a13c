using System.Net;
using System.Net.Sockets;

namespace Graft.Run;

/// <summary>Connects to a local port over IPv4 or IPv6 loopback, because an application may use either.</summary>
internal static class LoopbackPort
{
    private static readonly IPAddress[] Addresses = [IPAddress.Loopback, IPAddress.IPv6Loopback];

    /// <summary>Connects to a port.</summary>
    /// <returns>Null if connecting failed, usually because nothing is listening on the port.</returns>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    internal static async ValueTask<ProgramStream?> ConnectAsync(int port, CancellationToken cancellation)
    {
        foreach (IPAddress address in Addresses)
        {
            Socket? socket = null;
            try
            {
                socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await socket.ConnectAsync(new IPEndPoint(address, port), cancellation);
                Socket connected = socket;
                return new ProgramStream(new NetworkStream(connected, ownsSocket: true), () => EndAsync(connected));
            }
            catch (SocketException)
            {
                // The connection was refused, the machine has no IPv6, or sockets are exhausted.
                socket?.Dispose();
            }
            catch
            {
                socket?.Dispose();
                throw;
            }
        }

        return null;
    }

    private static ValueTask EndAsync(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The application has already closed the connection.
        }

        return ValueTask.CompletedTask;
    }
}
