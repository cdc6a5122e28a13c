using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Graft.Server;

/// <summary>
/// Limits HTTP client connections and not yet classified connections, in total and per client address.
/// </summary>
/// <remarks>
/// When the limit is reached, or one address holds three quarters of the limit, a new connection evicts an existing
/// one: preferably a connection that has never authenticated, even a busy one, and otherwise an idle connection. In
/// both cases the victim is the oldest such connection from the address that has the most. So neither unauthenticated
/// clients nor many clients at one address can lock others out.
/// <para>
/// An evicted connection holds a file descriptor until a thread has finished closing the socket, which can take a while
/// on a busy machine. The accept loop must therefore await <see cref="WaitAsync"/> before each accept.
/// </para>
/// </remarks>
/// <param name="max">The connection limit.</param>
/// <param name="unsettled">
/// The number of extra sockets allowed for connections that are closing or not yet admitted.
/// </param>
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

    /// <summary>Serves a connection until it closes. A connection that can't be admitted is aborted.</summary>
    internal async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var client = new ClientConnection(
            LoginThrottle.AddressKeyOf((connection.RemoteEndPoint as IPEndPoint)?.Address),
            connection,
            Leave
        );
        try
        {
            if (!TryEnter(client))
            {
                connection.Abort();
                return;
            }

            client.Attach();
            await next(connection);
        }
        finally
        {
            Leave(client);
            Release();
        }
    }

    /// <summary>Lists the open connections, except for those of the node protocol.</summary>
    internal ClientConnection[] List()
    {
        lock (_gate)
        {
            return [.. _byAddress.Values.SelectMany(static each => each)];
        }
    }

    /// <summary>Admits a connection, evicting another if necessary.</summary>
    internal bool TryEnter(ClientConnection client)
    {
        lock (_gate)
        {
            List<ClientConnection> sameAddress = _byAddress.GetValueOrDefault(client.AddressKey) ?? [];
            if (_count >= max || sameAddress.Count >= _maxPerAddress)
            {
                IEnumerable<List<ClientConnection>> candidates =
                    sameAddress.Count >= _maxPerAddress ? [sameAddress] : _byAddress.Values;
                if (
                    (Evict(candidates, static other => !other.HasAuthenticated) ?? Evict(candidates, static _ => true))
                    is not { } evicted
                )
                {
                    return false;
                }

                Remove_NeedsLock(evicted);
            }

            // The eviction may have emptied this list and removed the dictionary entry.
            _byAddress.TryAdd(client.AddressKey, sameAddress);
            sameAddress.Add(client);
            _count++;
            return true;
        }
    }

    /// <summary>Removes a connection that has closed or turned out to come from a node.</summary>
    internal void Leave(ClientConnection client)
    {
        lock (_gate)
        {
            Remove_NeedsLock(client);
        }
    }

    private static ClientConnection? Evict(
        IEnumerable<List<ClientConnection>> candidates,
        Func<ClientConnection, bool> isEvictable
    ) =>
        candidates
            .MaxBy(connections => connections.Count(isEvictable))
            ?.Find(other => isEvictable(other) && other.TryClose());

    private void Remove_NeedsLock(ClientConnection client)
    {
        if (
            _byAddress.TryGetValue(client.AddressKey, out List<ClientConnection>? connections)
            && connections.Remove(client)
        )
        {
            _count--;
            if (connections.Count == 0)
            {
                _byAddress.Remove(client.AddressKey);
            }
        }
    }
}
