using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Graft.Server;

/// <summary>
/// Limits HTTP client connections and not yet classified connections, in total and per client address.
/// </summary>
/// <remarks>
/// When the limit is reached, or one address holds three quarters of it, a new connection evicts an existing one:
/// preferably one that has never authenticated, whatever it is doing, and otherwise an idle one. In both cases the
/// victim is the oldest from the address that has the most. So neither unauthenticated clients nor many clients at one
/// address can lock others out.
/// <para>
/// An evicted connection holds its file descriptor until a thread has finished closing it, which can take a while on a
/// busy machine. The accept loop must therefore await <see cref="WaitAsync"/> before each accept.
/// </para>
/// </remarks>
/// <param name="max">The connection limit.</param>
/// <param name="unsettled">Extra sockets allowed while they are closing or not yet admitted.</param>
#pragma warning disable CA1001 // The semaphore has no wait handle, and connections may outlive the server.
internal sealed class ConnectionLimiter(int max, int unsettled)
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _files = new(max + unsettled);
    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<ClientConnection>> _byAddress = new(StringComparer.Ordinal);
    private readonly int _maxPerAddress = max - (max / 4);
    private int _count;

    /// <summary>
    /// Waits until another connection may be opened. The caller must then call <see cref="ServeAsync"/> or
    /// <see cref="Release"/>.
    /// </summary>
    internal Task WaitAsync(CancellationToken cancellation) => _files.WaitAsync(cancellation);

    /// <summary>Releases the slot of a connection that closed, wasn't accepted, or was handed to the node.</summary>
    internal void Release() => _files.Release();

    /// <summary>Serves a connection until it closes. Aborts it if it can't be admitted.</summary>
    internal async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var guest = new ClientConnection(
            LoginThrottle.AddressKeyOf((connection.RemoteEndPoint as IPEndPoint)?.Address),
            connection,
            Leave
        );
        try
        {
            if (!TryEnter(guest))
            {
                connection.Abort();
                return;
            }

            guest.Attach();
            await next(connection);
        }
        finally
        {
            Leave(guest);
            Release();
        }
    }

    /// <summary>Admits a connection, evicting another if necessary.</summary>
    internal bool TryEnter(ClientConnection guest)
    {
        lock (_gate)
        {
            List<ClientConnection> neighbours = _byAddress.GetValueOrDefault(guest.AddressKey) ?? [];
            if (_count >= max || neighbours.Count >= _maxPerAddress)
            {
                IEnumerable<List<ClientConnection>> crowd =
                    neighbours.Count >= _maxPerAddress ? [neighbours] : _byAddress.Values;
                if (
                    (Evict(crowd, static other => !other.HasAuthenticated) ?? Evict(crowd, static _ => true))
                    is not { } displaced
                )
                {
                    return false;
                }

                Remove_NeedsLock(displaced);
            }

            // The eviction may have emptied this list and removed it from the dictionary.
            _byAddress.TryAdd(guest.AddressKey, neighbours);
            neighbours.Add(guest);
            _count++;
            return true;
        }
    }

    /// <summary>Removes a connection that has closed or turned out to be a node's.</summary>
    internal void Leave(ClientConnection guest)
    {
        lock (_gate)
        {
            Remove_NeedsLock(guest);
        }
    }

    private static ClientConnection? Evict(
        IEnumerable<List<ClientConnection>> crowd,
        Func<ClientConnection, bool> isOfKind
    ) => crowd.MaxBy(place => place.Count(isOfKind))?.Find(other => isOfKind(other) && other.TryClose());

    private void Remove_NeedsLock(ClientConnection guest)
    {
        if (_byAddress.TryGetValue(guest.AddressKey, out List<ClientConnection>? place) && place.Remove(guest))
        {
            _count--;
            if (place.Count == 0)
            {
                _byAddress.Remove(guest.AddressKey);
            }
        }
    }
}
