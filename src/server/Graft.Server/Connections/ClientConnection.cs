using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>A client connection, or a connection that hasn't yet been identified as coming from a node.</summary>
/// <param name="addressKey">The client's address bucket, from <see cref="LoginThrottle.AddressKeyOf"/>.</param>
/// <param name="connection">The connection.</param>
/// <param name="leave">Called once the connection is known to use the node protocol.</param>
internal sealed class ClientConnection(string addressKey, ConnectionContext connection, Action<ClientConnection> leave)
{
    private const int Closed = -1;

    // The number of authenticated requests in progress.
    private int _admitted;
    private int _requests;
    private int _settled;

    internal string AddressKey => addressKey;

    /// <summary>
    /// Whether any request on this connection has authenticated, or was admitted because authentication is off. Health
    /// probes don't count.
    /// </summary>
    internal bool HasAuthenticated { get; private set; }

    /// <summary>Counts the admissions and completions of this connection's requests.</summary>
    internal int Settled => Volatile.Read(ref _settled);

    /// <summary>The number of requests in progress, admitted or not.</summary>
    internal int Requests => Volatile.Read(ref _requests);

    /// <summary>Whether an authenticated request is in progress.</summary>
    internal bool IsServed => Volatile.Read(ref _admitted) > 0;

    /// <summary>Returns the connection that a request arrived on, or null in a test that has none.</summary>
    internal static ClientConnection? Of(HttpContext request) =>
        request.Features.Get<IConnectionItemsFeature>()?.Items.TryGetValue(typeof(ClientConnection), out object? client)
        == true
            ? (ClientConnection?)client
            : null;

    internal void Attach() => connection.Items[typeof(ClientConnection)] = this;

    /// <summary>
    /// Records that a request's headers have been fully received. The caller must call <see cref="End"/>.
    /// </summary>
    internal void Begin() => Interlocked.Increment(ref _requests);

    /// <summary>Records that a request has completed.</summary>
    internal void End()
    {
        Interlocked.Decrement(ref _requests);
        Interlocked.Increment(ref _settled);
    }

    /// <summary>
    /// Admits an authenticated request, which protects the connection from eviction until the request completes.
    /// </summary>
    /// <returns>False if the connection was just closed. If true, the caller must call <see cref="Dismiss"/>.</returns>
    internal bool TryAdmit()
    {
        int admitted = Volatile.Read(ref _admitted);
        while (admitted != Closed)
        {
            int seen = Interlocked.CompareExchange(ref _admitted, admitted + 1, admitted);
            if (seen == admitted)
            {
                HasAuthenticated = true;
                Interlocked.Increment(ref _settled);
                return true;
            }

            admitted = seen;
        }

        return false;
    }

    /// <summary>Records that an admitted request has completed.</summary>
    internal void Dismiss() => Interlocked.Decrement(ref _admitted);

    /// <summary>
    /// Stops tracking the connection as a client connection. Called when the node protocol is detected.
    /// </summary>
    internal void BecomeNode() => leave(this);

    /// <summary>Closes the connection once its requests in progress have completed.</summary>
    internal void RequestClose() => connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();

    /// <summary>Closes the connection unless an authenticated request is in progress.</summary>
    internal bool TryClose()
    {
        if (Interlocked.CompareExchange(ref _admitted, Closed, 0) != 0)
        {
            return false;
        }

        connection.Abort();
        return true;
    }
}
