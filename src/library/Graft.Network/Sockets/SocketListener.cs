using System.Net;
using System.Net.Sockets;

namespace Graft.Network;

internal sealed class SocketListener : IListener
{
    private readonly Socket _socket;
    private readonly TlsOptions? _tls;
    private readonly CertificateFiles? _certificates;
    private bool _isClosed;

    internal SocketListener(Socket socket, string host, TlsOptions? tls, CertificateFiles? certificates)
    {
        (_socket, _tls, _certificates) = (socket, tls, certificates);
        Address = new NodeAddress(host, ((IPEndPoint)socket.LocalEndPoint!).Port);
    }

    public NodeAddress Address { get; }

    /// <summary>Tests replace this to produce the errors of other systems.</summary>
    internal Func<Socket, CancellationToken, ValueTask<Socket>> Accept { get; init; } =
        static (listener, cancellation) => listener.AcceptAsync(cancellation);

    public async ValueTask<IConnection?> AcceptAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Socket? socket = null;
            try
            {
                socket = await Accept(_socket, cancellation);
                socket.NoDelay = true;
                PolledStream? polled = SocketPoller.Shared is { } poller ? new PolledStream(poller, socket) : null;
                return new SocketConnection(socket, _tls, _certificates, dialed: null, polled);
            }
            catch (Exception exception)
                when (_isClosed && exception is SocketException or ObjectDisposedException or OperationCanceledException
                )
            {
                socket?.Dispose();
                return null;
            }
            catch (SocketException exception)
                when (socket is not null
                    || exception.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted
                )
            {
                // The remote side closed the connection before the accept completed. macOS accepts such a connection,
                // and then rejects its socket options (dotnet/runtime#38900).
                socket?.Dispose();
            }
            catch (ArgumentException) when (socket is null)
            {
                // On macOS, such a connection to an IPv6 listener has an invalid address (dotnet/runtime#121848).
            }
            catch (SocketException exception)
            {
                throw new IOException($"Failed to accept a connection on {Address}: {exception.Message}", exception);
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        _isClosed = true;
        _socket.Dispose();
        return ValueTask.CompletedTask;
    }
}
