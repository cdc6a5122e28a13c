using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Network;

/// <summary>The production transport: TCP, optionally with TLS or mutual TLS.</summary>
/// <remarks>
/// Continuations originate on the socket poller's threads or on the thread pool, and resume on the awaiting context. A
/// simulation replaces this class, because it depends on real threads and clocks.
/// </remarks>
public sealed class SocketNetwork : INetwork, ICertificateSource
{
    private readonly SocketNetworkOptions _options;
    private readonly CertificateFiles? _certificates;

    /// <summary>
    /// Creates the transport. Certificates are loaded on first use, and a handshake fails if they are unreadable.
    /// </summary>
    /// <param name="options">The connection and listener options. Plain TCP is used if omitted.</param>
    /// <exception cref="ArgumentException">
    /// The options both require client certificates and allow plaintext connections.
    /// </exception>
    public SocketNetwork(SocketNetworkOptions? options = null)
    {
        _options = options ?? new SocketNetworkOptions();
        if (_options.Tls is { AllowsPlain: true, RequiresClientCertificate: true })
        {
            throw new ArgumentException(
                "AllowsPlain and RequiresClientCertificate must not both be set, because a client that connects "
                    + "without TLS presents no certificate.",
                nameof(options)
            );
        }

        _certificates = _options.Tls is null ? null : new CertificateFiles(_options.Tls, _options.Happened);
    }

    /// <inheritdoc/>
    public async ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation)
    {
        CallerContext.Leave();
        try
        {
            return await ConnectAsync(address, _options.Tls, cancellation);
        }
        catch (TlsMismatchException failed)
            when (failed.Mismatch == TlsMismatch.NodeHasNoTls && _options.Tls is { AllowsPlain: true })
        {
            return await ConnectAsync(address, tls: null, cancellation);
        }
    }

    private async ValueTask<IConnection> ConnectAsync(
        NodeAddress address,
        TlsOptions? tls,
        CancellationToken cancellation
    )
    {
        Socket? socket = null;
        SocketStream? stream = null;
        try
        {
            if (BlockingContext.IsCurrent)
            {
                (socket, stream) = await ConnectAsync(static each => new BlockingStream(each), address, cancellation);
            }
            else if (SocketPoller.Shared is { } poller)
            {
                (socket, stream) = await ConnectAsync(each => new PolledStream(poller, each), address, cancellation);
            }
            else
            {
                // Connect by name, so that the OS resolves the name on every attempt.
                socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await socket.ConnectAsync(address.Host, address.Port, cancellation);
            }

            var connection = new SocketConnection(socket, tls, _certificates, address, stream);
            await connection.OpenAsync(cancellation);
            return connection;
        }
        catch (Exception exception) when (exception is not IOException)
        {
            socket?.Dispose();
            if (
                exception
                is SocketException
                    or System.Security.Authentication.AuthenticationException
                    or ObjectDisposedException
            )
            {
                throw new IOException($"Can't connect to {address}: {exception.Message.TrimEnd('.')}.", exception);
            }

            throw;
        }
        catch (IOException)
        {
            socket?.Dispose();
            throw;
        }
    }

    // Equivalent to Socket.ConnectAsync, but without .NET's socket threads.
    private static async ValueTask<(Socket Socket, SocketStream Stream)> ConnectAsync(
        Func<Socket, SocketStream> createStream,
        NodeAddress address,
        CancellationToken cancellation
    )
    {
        IPAddress[] targets =
            IPAddress.TryParse(address.Host, out IPAddress? ip) ? [ip]
            : BlockingContext.IsCurrent ? await ResolveOnOwnThreadAsync(address.Host).WaitAsync(cancellation)
            : await Dns.GetHostAddressesAsync(address.Host, cancellation);
        SocketException? failure = null;
        foreach (IPAddress target in targets)
        {
            SocketStream? stream = null;
            try
            {
                // Fails for an IPv6 address if the machine has only IPv4.
                var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                stream = createStream(socket);
                await stream.ConnectAsync(new IPEndPoint(target, address.Port), cancellation);
                return (socket, stream);
            }
            catch (SocketException exception)
            {
                stream?.Abort();
                failure = exception;
            }
            catch
            {
                stream?.Abort();
                throw;
            }
        }

        throw failure ?? new SocketException((int)SocketError.HostNotFound);
    }

    // The asynchronous lookup uses the thread pool, and the synchronous one can't be canceled.
    private static async Task<IPAddress[]> ResolveOnOwnThreadAsync(string host)
    {
        await Task.Yield();
        return Resolve();

        IPAddress[] Resolve() => Dns.GetHostAddresses(host);
    }

    /// <inheritdoc/>
    public async ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation)
    {
        CallerContext.Leave();
        Socket? socket = null;
        try
        {
            IPAddress ip = await ResolveAsync(address.Host, cancellation);
            socket = new Socket(ip.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (ip.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(new IPEndPoint(ip, address.Port));
            socket.Listen(_options.Backlog);
            return new SocketListener(socket, address.Host, _options.Tls, _certificates);
        }
        catch (SocketException exception)
        {
            socket?.Dispose();
            throw new IOException($"Can't listen on {address}: {exception.Message.TrimEnd('.')}.", exception);
        }
    }

    async ValueTask<IReadOnlyList<string>> INetwork.ResolveAllAsync(string host, CancellationToken cancellation)
    {
        try
        {
            return [.. (await Dns.GetHostAddressesAsync(host, cancellation)).Select(static ip => ip.ToString())];
        }
        catch (SocketException exception)
        {
            throw new IOException($"Can't resolve {host}: {exception.Message.TrimEnd('.')}.", exception);
        }
    }

    /// <summary>
    /// Takes over a socket accepted by another listener, if the first bytes received are those of the Graft protocol.
    /// </summary>
    /// <param name="accepted">A socket without TLS that has not been read from or used asynchronously.</param>
    /// <returns>
    /// The connection, or null if the socket uses another protocol or has received nothing yet, or if this platform
    /// lacks the faster socket poller. If null, the caller keeps ownership.
    /// </returns>
    public static IConnection? TryTake(Socket accepted)
    {
        ArgumentNullException.ThrowIfNull(accepted);
        Span<byte> start = stackalloc byte[Preamble.MagicBytes];
        if (SocketPoller.Shared is not { } poller || accepted.Available < start.Length)
        {
            return null;
        }

        int count = accepted.Receive(start, SocketFlags.Peek);
        return Preamble.IsOurs(start[..count])
            ? new SocketConnection(
                accepted,
                tls: null,
                certificates: null,
                dialed: null,
                new PolledStream(poller, accepted)
            )
            : null;
    }

    /// <summary>
    /// Opens a stream over a socket accepted by another listener. The thread that detects incoming data also runs the
    /// resulting work, within <see cref="InlineWork.GatherInEvent"/>.
    /// </summary>
    /// <param name="accepted">A socket that has not been read from or used asynchronously.</param>
    /// <param name="isQuiet">
    /// Returns whether load is low. Under higher load the thread pool handles the data, which wakes fewer threads.
    /// </param>
    /// <returns>
    /// The stream, or null if this platform lacks the socket poller. If null, the caller keeps ownership.
    /// </returns>
    internal static Stream? TryOpen(Socket accepted, Func<bool> isQuiet)
    {
        ArgumentNullException.ThrowIfNull(accepted);
        ArgumentNullException.ThrowIfNull(isQuiet);
        return SocketPoller.ForClients is { } poller ? new PolledStream(poller, accepted) { IsQuiet = isQuiet } : null;
    }

    /// <inheritdoc/>
    public DateTimeOffset? CertificateExpires => _certificates?.GetExpiry();

    bool ICertificateSource.AllowsPlain => _options.Tls is { AllowsPlain: true };

    PeerTrust? ICertificateSource.Trust => CertificateFiles.TrustOf(_certificates);

    string? ICertificateSource.FindCertificateProblem(string host, DateTimeOffset now) =>
        _certificates?.FindProblem(host, now);

    public IDisposable? Watch(Action<NetworkEvent> watcher) => _certificates?.Watch(watcher);

    /// <summary>
    /// Returns TLS options with this network's certificates for another listener, such as a web server that shares the
    /// port. Reloads the certificates if their files have changed.
    /// </summary>
    /// <returns>Options for one handshake, owned by the caller, or null for plain TCP.</returns>
    /// <exception cref="IOException">The certificates have never been loaded successfully.</exception>
    public SslServerAuthenticationOptions? ReadServerAuthentication() => _certificates?.ReadForServer();

    /// <summary>
    /// Extracts the <see cref="IConnection.PeerNames"/> from a peer's certificate, subject alternative names first.
    /// </summary>
    /// <param name="certificate">The peer's certificate.</param>
    public static IReadOnlyList<string> NamesOf(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        IEnumerable<string> alternatives = certificate
            .Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names =>
                names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(ip => ip.ToString()))
            );
        return
        [
            .. alternatives,
            .. new[] { certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false) }.Where(name =>
                name.Length > 0
            ),
        ];
    }

    /// <summary>
    /// Resolves the host of a listen address to an IP address. If a name has several, returns the first.
    /// </summary>
    /// <param name="host">An IP address or a host name.</param>
    /// <param name="cancellation">Cancels the lookup.</param>
    /// <exception cref="SocketException">The name is unknown.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public static async ValueTask<IPAddress> ResolveAsync(string host, CancellationToken cancellation)
    {
        CallerContext.Leave();
        if (IPAddress.TryParse(host, out IPAddress? ip))
        {
            return ip;
        }

        IPAddress[] found = await Dns.GetHostAddressesAsync(host, cancellation);
        return found.FirstOrDefault() ?? throw new SocketException((int)SocketError.HostNotFound);
    }
}
