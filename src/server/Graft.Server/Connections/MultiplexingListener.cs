using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Graft.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Server;

/// <summary>
/// The web server's listener when TLS is off. Connections that open with the node protocol bypass the web server and
/// are read by <see cref="SocketNetwork"/>, which wakes fewer threads per message.
/// </summary>
/// <remarks>
/// A connection that sends nothing at first goes to the web server, which has limits for such connections. A node that
/// sends data late is still served (see <see cref="SharedPort"/>).
/// </remarks>
/// <param name="port">Receives the node connections.</param>
/// <param name="pools">Supplies the web server's memory pool.</param>
/// <param name="limiter">Signals when another connection may be accepted.</param>
/// <param name="isQuiet">Returns whether few requests are in progress.</param>
internal sealed class MultiplexingListener(
    SharedPort port,
    IMemoryPoolFactory<byte> pools,
    ConnectionLimiter limiter,
    Func<bool> isQuiet
) : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private const int Backlog = 512;
    private const int RequestLineBytes = 128;

    // The limit on PolledConnection instances. Such a connection serves each request on the thread that read the
    // request, which saves about six thread wake-ups. With many connections the web server's threads are awake anyway,
    // and the web server's own transport is cheaper.
    private const int PolledMax = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    // TCP_DEFER_ACCEPT, see tcp(7): a connection is accepted when the first data arrives, or after about a second of
    // silence.
    private const int Tcp = 6;
    private const int DeferAccept = 9;

    public bool CanBind(EndPoint endpoint) => endpoint is IPEndPoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        Socket socket;
        try
        {
            socket = port.Socket.Bind(endpoint);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            // Translate to the exception type that the web server recognizes.
            throw new AddressInUseException(exception.Message, exception);
        }

        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption(Tcp, DeferAccept, BitConverter.GetBytes(1));
            }

            socket.Listen(Backlog);
            return ValueTask.FromResult<IConnectionListener>(
                new Listener(socket, port, pools.Create(), limiter, isQuiet)
            );
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // The connection context that the web server creates from a socket has no memory pool, and the shared pool would
    // return empty blocks.
    private sealed class Memory(MemoryPool<byte> pool) : IMemoryPoolFeature
    {
        public MemoryPool<byte> MemoryPool => pool;
    }

    private sealed class Listener : IConnectionListener
    {
        private readonly Socket _socket;
        private readonly SharedPort _port;
        private readonly SocketConnectionContextFactory _web = new(
            new SocketConnectionFactoryOptions
            {
                UnsafePreferInlineScheduling = true,
                WaitForDataBeforeAllocatingBuffer = false,
                MaxReadBufferSize = RequestLimits.ReadAheadBytes,
            },
            NullLogger.Instance
        );

        private readonly Channel<ConnectionContext> _arrived = Channel.CreateUnbounded<ConnectionContext>();
        private readonly Memory _memory;
        private readonly ConnectionLimiter _limiter;
        private readonly Func<bool> _isQuiet;
        private readonly CancellationTokenSource _closing = new();
        private int _polled;
        private readonly Task _loop;

        internal Listener(
            Socket socket,
            SharedPort port,
            MemoryPool<byte> pool,
            ConnectionLimiter limiter,
            Func<bool> isQuiet
        )
        {
            (_socket, _port, _memory, _limiter, _isQuiet) = (socket, port, new Memory(pool), limiter, isQuiet);
            EndPoint = socket.LocalEndPoint!;
            _loop = ListenAsync();
        }

        public EndPoint EndPoint { get; }

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            await _arrived.Reader.WaitToReadAsync(cancellationToken)
            && _arrived.Reader.TryRead(out ConnectionContext? next)
                ? next
                : null;

        public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            _socket.Dispose();
            await _closing.CancelAsync();
            await _loop;
            _arrived.Writer.TryComplete();
        }

        public async ValueTask DisposeAsync()
        {
            await UnbindAsync(CancellationToken.None);
            while (_arrived.Reader.TryRead(out ConnectionContext? left))
            {
                await left.DisposeAsync();
            }

            _closing.Dispose();
            _web.Dispose();
            _memory.MemoryPool.Dispose();
        }

        private async Task ListenAsync()
        {
            try
            {
                while (true)
                {
                    await _limiter.WaitAsync(_closing.Token);
                    if (!await TryAcceptAsync())
                    {
                        _limiter.Release();
                    }
                }
            }
            catch (Exception closed) when (IsClosed(closed))
            {
                // The listener was closed.
            }
        }

        private static bool IsClosed(Exception failure) =>
            failure
                is ObjectDisposedException
                    or OperationCanceledException
                    or SocketException { SocketErrorCode: SocketError.OperationAborted };

        // Returns whether a connection was handed to the web server.
        private async Task<bool> TryAcceptAsync()
        {
            Socket? accepted = null;
            try
            {
                accepted = await _socket.AcceptAsync(_closing.Token);
                accepted.NoDelay = true;
                return await TryPlaceAsync(accepted);
            }
            catch (Exception lost) when (accepted is not null && lost is SocketException or ObjectDisposedException)
            {
                accepted!.Dispose();
                return false;
            }
            catch (SocketException exception)
                when (exception.SocketErrorCode is SocketError.ConnectionAborted or SocketError.ConnectionReset)
            {
                // The client disconnected before the connection was accepted.
                return false;
            }
#pragma warning disable CA1031 // Nothing awaits this loop, and an escaped exception would stop all accepts.
            catch (Exception failure) when (!IsClosed(failure))
#pragma warning restore CA1031
            {
                // Out of file descriptors, memory or threads until another connection closes.
                accepted?.Dispose();
                await Task.Delay(Pause, _closing.Token);
                return false;
            }
        }

        // Only a guess for speed, because a driver can use any connection.
        private static bool IsOfDriver(Socket accepted)
        {
            Span<byte> start = stackalloc byte[RequestLineBytes];
            start = start[..(accepted.Available > 0 ? accepted.Receive(start, SocketFlags.Peek) : 0)];
            return start.StartsWith("GET "u8) && start.IndexOf("/v4-graft "u8) >= 0;
        }

        private PolledConnection? TryPoll(Socket accepted)
        {
            // A driver leaves the web server after its first request, so the limit doesn't apply.
            if (IsOfDriver(accepted))
            {
                return PolledConnection.TryStart(accepted, _memory.MemoryPool, _isQuiet, static () => { });
            }

            PolledConnection? polled =
                Interlocked.Increment(ref _polled) <= PolledMax
                    ? PolledConnection.TryStart(accepted, _memory.MemoryPool, _isQuiet, EndPolled)
                    : null;
            if (polled is null)
            {
                EndPolled();
            }

            return polled;
        }

        private void EndPolled() => Interlocked.Decrement(ref _polled);

        // Returns true if the connection went to the web server rather than to the node.
        private async Task<bool> TryPlaceAsync(Socket accepted)
        {
            if (SocketNetwork.TryTake(accepted) is { } node)
            {
                if (!_port.TryEnter(node))
                {
                    node.Abort();
                }

                return false;
            }

            ConnectionContext client = TryPoll(accepted) ?? _web.Create(accepted);
            client.Features.Set<IMemoryPoolFeature>(_memory);
            if (_arrived.Writer.TryWrite(client))
            {
                return true;
            }

            await client.DisposeAsync();
            return false;
        }
    }
}
