using System.Buffers;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Server;

/// <summary>
/// Serves HTTP/2 without TLS (prior knowledge), which gRPC needs, on the same port as HTTP/1.1. The web server supports
/// prior knowledge only on an HTTP/2-only endpoint. So this class provides such an endpoint without a port, and
/// forwards the connections that start with the HTTP/2 preface to that endpoint.
/// </summary>
internal sealed class PriorKnowledge(SharedPort port) : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private readonly Channel<ConnectionContext> _arrived = Channel.CreateUnbounded<ConnectionContext>();

    /// <summary>The endpoint to register with the web server.</summary>
    internal EndPoint Endpoint { get; } = new NoPort();

    // RFC 9113, section 3.4. No HTTP/1.1 method starts with these bytes.
    private static ReadOnlySpan<byte> Preface => "PRI "u8;

    public bool CanBind(EndPoint endpoint) => endpoint == Endpoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(new Listener(endpoint, _arrived));

    /// <summary>Serves an HTTP connection until it closes.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="http">
    /// Serves everything except HTTP/2 without TLS. With TLS, client and server have already negotiated the version.
    /// </param>
    internal async Task DispatchAsync(ConnectionContext connection, ConnectionDelegate http)
    {
        if (
            connection.Features.Get<ITlsConnectionFeature>() is not null
            || await port.PeekAsync(connection, Preface.Length, IsHttp2) is not true
        )
        {
            await http(connection);
            return;
        }

        var handed = new HandoffConnection(connection);
        if (_arrived.Writer.TryWrite(handed))
        {
            // The web server gives the new connection its own lifetime feature.
            CancellationToken closing = LifetimeOf(connection)?.ConnectionClosedRequested ?? default;
            await using (closing.Register(() => LifetimeOf(handed)?.RequestClose()))
            {
                await handed.Ended;
            }
        }
        else
        {
            connection.Abort();
        }
    }

    private static IConnectionLifetimeNotificationFeature? LifetimeOf(ConnectionContext connection) =>
        connection.Features.Get<IConnectionLifetimeNotificationFeature>();

    private static bool IsHttp2(ReadOnlySequence<byte> bytes)
    {
        Span<byte> start = stackalloc byte[Preface.Length];
        bytes.Slice(0, Preface.Length).CopyTo(start);
        return start.SequenceEqual(Preface);
    }

    private sealed class NoPort : EndPoint
    {
        public override string ToString() => "http2";
    }

    private sealed class Listener(EndPoint endpoint, Channel<ConnectionContext> arrived) : IConnectionListener
    {
        public EndPoint EndPoint => endpoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            await arrived.Reader.WaitToReadAsync(cancellationToken)
            && arrived.Reader.TryRead(out ConnectionContext? next)
                ? next
                : null;

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            arrived.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => UnbindAsync();
    }
}
