using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Graft.Server;

/// <summary>
/// The web server's listener when TLS is on. Accepts no more connections than there are file descriptors for.
/// </summary>
/// <param name="sockets">The web server's own listener factory.</param>
/// <param name="limiter">Signals when another connection may be accepted.</param>
internal sealed class ThrottledListener(IConnectionListenerFactory sockets, ConnectionLimiter limiter)
    : IConnectionListenerFactory,
        IConnectionListenerFactorySelector
{
    public bool CanBind(EndPoint endpoint) => endpoint is IPEndPoint;

    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint,
        CancellationToken cancellationToken = default
    ) => new Listener(await sockets.BindAsync(endpoint, cancellationToken), limiter);

    private sealed class Listener(IConnectionListener inner, ConnectionLimiter limiter) : IConnectionListener
    {
        private readonly CancellationTokenSource _closing = new();

        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                await limiter.WaitAsync(_closing.Token);
            }
            catch (OperationCanceledException)
            {
                return null;
            }

            // The connection limiter releases the slot when the returned connection closes. Null means that the
            // listener was closed.
            return await inner.AcceptAsync(cancellationToken);
        }

        public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            await _closing.CancelAsync();
            await inner.UnbindAsync(cancellationToken);
        }

        public async ValueTask DisposeAsync()
        {
            _closing.Dispose();
            await inner.DisposeAsync();
        }
    }
}
