using System.Buffers;
using System.Net.Security;
using System.Text;
using Graft.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Server;

/// <summary>
/// Shares one port between HTTP clients and nodes. The web server accepts connections, and those that start with the
/// native protocol's preamble go to the node.
/// </summary>
/// <remarks>Outgoing connections use ordinary sockets.</remarks>
internal sealed class SharedPort : INetwork, ICertificateSource
{
    private const string UseHttps = "This node requires TLS, but the request was plain HTTP. Use https:// or wss://.\n";

    private readonly SocketNetwork _sockets;
    private readonly TimeProvider _time;
    private SharedListener? _listener;

    /// <param name="sockets">Opens outgoing connections and holds the certificates.</param>
    /// <param name="time">The clock for the timeouts of a connection's first bytes.</param>
    internal SharedPort(SocketNetwork sockets, TimeProvider time) => (_sockets, _time) = (sockets, time);

    internal ListenSocket Socket { get; } = new();

    public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation) =>
        _sockets.ConnectAsync(address, cancellation);

    /// <summary>
    /// Starts receiving connections from the web server, which is already listening. Doesn't bind to the given address.
    /// </summary>
    public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation)
    {
        var listener = new SharedListener(address, Close);
        if (Interlocked.CompareExchange(ref _listener, listener, null) is not null)
        {
            throw new IOException($"Already listening on {address}.");
        }

        return ValueTask.FromResult<IListener>(listener);
    }

    public DateTimeOffset? CertificateExpires => _sockets.CertificateExpires;

    public bool AllowsPlain => ((ICertificateSource)_sockets).AllowsPlain;

    public PeerTrust? Trust => ((ICertificateSource)_sockets).Trust;

    public string? FindCertificateProblem(string host, DateTimeOffset now) =>
        ((ICertificateSource)_sockets).FindCertificateProblem(host, now);

    public IDisposable? Watch(Action<NetworkEvent> watcher) => _sockets.Watch(watcher);

    /// <summary>Returns the options for a TLS handshake.</summary>
    /// <exception cref="IOException">The certificates have never been readable.</exception>
    internal SslServerAuthenticationOptions ReadServerAuthentication()
    {
        SslServerAuthenticationOptions options = _sockets.ReadServerAuthentication()
            ?? throw new InvalidOperationException("No TLS certificate is configured.");

        // Nodes offer none of these protocols and are accepted without ALPN.
        options.ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];
        return options;
    }

    /// <summary>Routes a connection to the node or the web server. Completes when the connection closes.</summary>
    /// <param name="context">The connection, after TLS decryption if TLS is used.</param>
    /// <param name="http">Serves HTTP connections.</param>
    internal async Task DispatchAsync(ConnectionContext context, ConnectionDelegate http)
    {
        bool? isOurs = await PeekAsync(context, Preamble.MagicBytes, IsOurs);
        if (isOurs is null)
        {
            context.Abort();
        }
        else if (isOurs is true)
        {
            // The node enforces separate connection limits, so stop counting this connection as an HTTP client.
            (
                context.Items.TryGetValue(typeof(ClientConnection), out object? client)
                    ? (ClientConnection?)client
                    : null
            )?.BecomeNode();
            await ServeNodeAsync(context);
        }
        else
        {
            await http(context);
        }
    }

    /// <summary>Tells a client that has connected without TLS that this port requires it.</summary>
    internal async Task RejectPlaintextAsync(ConnectionContext context)
    {
        if (await PeekAsync(context, Preamble.MagicBytes, IsOurs) is not { } isOurs)
        {
            return;
        }

        await (
            isOurs
                ? RejectAsync(context, cancellation =>
                    TlsRecords.RejectPlaintextAsync(context.Transport.Input, context.Transport.Output, cancellation)
                )
                : RejectHttpAsync(context, "400 Bad Request", UseHttps)
        );
    }

    /// <summary>Sends the last response of an HTTP/1.1 connection that the web server isn't serving.</summary>
    internal Task RejectHttpAsync(ConnectionContext context, string status, string text) =>
        RejectAsync(context, async cancellation =>
        {
            string response =
                $"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Type: text/plain\r\n"
                + $"{RqliteVersion.Header}: {RqliteVersion.Text}\r\n"
                + $"Content-Length: {text.Length}\r\n\r\n{text}";
            await context.Transport.Output.WriteAsync(Encoding.ASCII.GetBytes(response), cancellation);

            // Closing with an unread request would reset the connection, and could discard the response
            // (RFC 9112, section 9.6).
            await context.Transport.Input.CopyToAsync(Stream.Null, cancellation);
        });

    private async Task RejectAsync(ConnectionContext context, Func<CancellationToken, Task> respond)
    {
        using var timeout = new CancellationTokenSource(UnauthenticatedLimits.TimeMax, _time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(StoppingOf(context), timeout.Token);
        try
        {
            await respond(ended.Token);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            context.Abort();
        }
    }

    /// <summary>Hands a connection to the node.</summary>
    /// <returns>False if the node isn't accepting connections.</returns>
    internal bool TryEnter(IConnection connection) => Volatile.Read(ref _listener)?.TryEnter(connection) == true;

    /// <summary>
    /// Returns whether a connection starts with a TLS handshake, without consuming any bytes. Null if no data arrived.
    /// </summary>
    internal Task<bool?> BeginsTlsAsync(ConnectionContext context) =>
        PeekAsync(context, 1, static bytes => bytes.FirstSpan[0] == TlsRecords.Handshake);

    /// <summary>
    /// Tests the first bytes of a connection without consuming them. Returns null if they don't arrive.
    /// </summary>
    /// <remarks>
    /// As in the web server, a connection is idle until its first byte. A browser on a busy machine can stall between
    /// connecting and sending, and Chromium doesn't retry a request whose new connection was closed
    /// (<c>HttpNetworkTransaction::ShouldResendRequest</c>).
    /// </remarks>
    internal async Task<bool?> PeekAsync(
        ConnectionContext context,
        int count,
        Func<ReadOnlySequence<byte>, bool> predicate
    )
    {
        using var silence = new CancellationTokenSource(RequestLimits.IdleMax, _time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(StoppingOf(context), silence.Token);
        bool isIdle = true;
        try
        {
            while (true)
            {
                System.IO.Pipelines.ReadResult read = await context.Transport.Input.ReadAsync(ended.Token);
                ReadOnlySequence<byte> buffer = read.Buffer;
                bool isEnough = buffer.Length >= count;
                bool matches = isEnough && predicate(buffer);
                context.Transport.Input.AdvanceTo(buffer.Start, isEnough ? buffer.Start : buffer.End);
                if (isEnough)
                {
                    return matches;
                }

                if (read.IsCompleted || read.IsCanceled)
                {
                    return null;
                }

                if (isIdle)
                {
                    isIdle = false;
                    silence.CancelAfter(UnauthenticatedLimits.TimeMax);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    private static CancellationToken StoppingOf(ConnectionContext context) =>
        context.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;

    private static bool IsOurs(ReadOnlySequence<byte> buffer)
    {
        Span<byte> start = stackalloc byte[Preamble.MagicBytes];
        buffer.Slice(0, Preamble.MagicBytes).CopyTo(start);
        return Preamble.IsOurs(start);
    }

    private async Task ServeNodeAsync(ConnectionContext context)
    {
        IReadOnlyList<string> names = context.Features.Get<ITlsConnectionFeature>()?.ClientCertificate
            is { } certificate
            ? SocketNetwork.NamesOf(certificate)
            : [];
        var connection = new SharedConnection(context, names);
        if (!TryEnter(connection))
        {
            context.Abort();
            return;
        }

        await connection.Ended;
    }

    private void Close(SharedListener listener) => Interlocked.CompareExchange(ref _listener, null, listener);
}
