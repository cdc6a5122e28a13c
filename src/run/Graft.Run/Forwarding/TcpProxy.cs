using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Graft.Run;

/// <summary>A TCP proxy that forwards each connection to the application.</summary>
internal sealed class TcpProxy : IAsyncDisposable
{
    private const int Backlog = 512;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly ListenRule _rule;
    private readonly IAppLocator _locator;
    private readonly ProxyLog _log;
    private readonly TimeProvider _time;
    private readonly bool _sendsProxyHeader;
    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationToken _ended;
    private readonly Socket _listener;
    private Task _listening = Task.CompletedTask;

    /// <param name="rule">The listen address and the application's port.</param>
    /// <param name="namesCallers">Whether to send the client's address using the PROXY protocol.</param>
    /// <param name="locator">Locates the application.</param>
    /// <param name="log">Receives errors.</param>
    /// <param name="time">The clock.</param>
    internal TcpProxy(ListenRule rule, bool namesCallers, IAppLocator locator, ProxyLog log, TimeProvider time)
    {
        (_rule, _sendsProxyHeader, _locator, _log, _time) = (rule, namesCallers, locator, log, time);
        _ended = _ending.Token;
        _listener = Bind(rule);
    }

    internal int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    internal void Start()
    {
        _listener.Listen(Backlog);
        _listening = ListenAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        _listener.Dispose();
        await _listening;
        _ending.Dispose();
    }

    /// <summary>
    /// Builds the header that the application receives before a connection's first byte (PROXY protocol, section 2.1).
    /// </summary>
    internal static string BuildProxyHeader(IPEndPoint caller, IPEndPoint called)
    {
        IPAddress from = ForwardedRequest.Unmap(caller.Address)!;
        IPAddress to = ForwardedRequest.Unmap(called.Address)!;
        string family = from.AddressFamily == AddressFamily.InterNetwork ? "TCP4" : "TCP6";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"PROXY {family} {WithoutScope(from)} {WithoutScope(to)} {caller.Port} {called.Port}\r\n"
        );
    }

    // The PROXY protocol cannot carry an IPv6 scope id.
    private static IPAddress WithoutScope(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetworkV6 ? new IPAddress(address.GetAddressBytes()) : address;

    private static Socket Bind(ListenRule rule)
    {
        bool isDual = rule.Address is null && Socket.OSSupportsIPv6;
        IPAddress address = rule.Address ?? (isDual ? IPAddress.IPv6Any : IPAddress.Any);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (isDual)
            {
                socket.DualMode = true;
            }

            socket.Bind(new IPEndPoint(address, rule.Port));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task ListenAsync()
    {
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                _ = ServeAsync(await _listener.AcceptAsync(_ended));
            }
            catch (Exception closed) when (closed is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (SocketException exception)
                when (exception.SocketErrorCode is SocketError.ConnectionAborted or SocketError.ConnectionReset)
            {
                // The client closed the connection before the accept completed.
            }
            catch (SocketException exception)
            {
                // Usually the process is out of file descriptors. Wait for another connection to close.
                _log.AcceptFailed(exception.Message);
                await Task.Delay(Pause, _time, CancellationToken.None);
            }
        }
    }

    private async Task ServeAsync(Socket accepted)
    {
        await using var caller = new NetworkStream(accepted, ownsSocket: true);
        try
        {
            accepted.NoDelay = true;

            // Keep-alive detects clients whose machine disappears without closing the connection.
            accepted.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            await using ProgramStream program = await AppProxy.ConnectAsync(
                _locator,
                new AppTarget(_rule.ProgramPort),
                _time,
                _ended
            );
            if (_sendsProxyHeader)
            {
                string header = BuildProxyHeader(
                    (IPEndPoint)accepted.RemoteEndPoint!,
                    (IPEndPoint)accepted.LocalEndPoint!
                );
                await program.WriteAsync(Encoding.ASCII.GetBytes(header), _ended);
            }

            await JoinAsync(caller, accepted, program);
        }
        catch (AppUnavailableException absent)
        {
            _log.Absent(absent.Message);
        }
        catch (Exception exception)
            when (exception is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // One side has disconnected. The other side finds out when we close the remaining connection.
        }
    }

    // Copies in both directions until the application's output ends. The client may half-close and keep reading.
    private async Task JoinAsync(NetworkStream caller, Socket socket, ProgramStream program)
    {
        using var finished = CancellationTokenSource.CreateLinkedTokenSource(_ended);
        Task sending = ForwardInputAsync();
        try
        {
            await program.CopyToAsync(caller, finished.Token);
            socket.Shutdown(SocketShutdown.Send);
        }
        finally
        {
            await finished.CancelAsync();
            await sending;
        }

        async Task ForwardInputAsync()
        {
            try
            {
                await caller.CopyToAsync(program, finished.Token);
                await program.EndAsync();
            }
            catch (Exception exception)
                when (exception is IOException or ObjectDisposedException or OperationCanceledException)
            {
                program.Abort();
            }
        }
    }
}
