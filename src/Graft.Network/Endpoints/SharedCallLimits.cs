namespace Graft.Network;

/// <summary>
/// Limits each client, across all of that client's connections, to three quarters of the in-flight request budget that
/// all clients share.
/// </summary>
/// <param name="callsMax">The limit on in-flight requests of all clients.</param>
/// <param name="bytesMax">The limit on in-flight request bytes of all clients.</param>
internal sealed class SharedCallLimits(int callsMax, long bytesMax)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (ByteBudget Budget, int Connections)> _shares = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the key that identifies a connection's client: the login if authenticated, otherwise the remote address.
    /// </summary>
    internal static string OwnerOf(Hello hello)
    {
        if (hello is { Login: { } login, ProvedBy: not null })
        {
            return $"{(int)login.Kind} {login.Name}";
        }

        int port = hello.RemoteName.LastIndexOf(':');
        return port > 0 ? hello.RemoteName[..port] : hello.RemoteName;
    }

    /// <summary>
    /// Registers a client's connection and returns the client's budget. Must be paired with <see cref="Leave"/>.
    /// </summary>
    internal ByteBudget Enter(string owner)
    {
        lock (_gate)
        {
            (ByteBudget budget, int connections) = _shares.TryGetValue(owner, out (ByteBudget, int) share)
                ? share
                : (new ByteBudget(callsMax - (callsMax / 4), bytesMax - (bytesMax / 4)), 0);
            _shares[owner] = (budget, connections + 1);
            return budget;
        }
    }

    /// <summary>Unregisters a connection that has closed and has no in-flight requests.</summary>
    internal void Leave(string owner)
    {
        lock (_gate)
        {
            (ByteBudget budget, int connections) = _shares[owner];
            if (connections > 1)
            {
                _shares[owner] = (budget, connections - 1);
            }
            else
            {
                _shares.Remove(owner);
            }
        }
    }
}
