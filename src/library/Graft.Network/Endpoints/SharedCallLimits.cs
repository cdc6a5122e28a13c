namespace Graft.Network;

/// <summary>
/// Limits each client, across all of that client's connections, to three quarters of the in-flight request budget that
/// all clients share.
/// </summary>
internal sealed class SharedCallLimits
{
    private readonly (int Calls, long Bytes) _share;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (ByteBudget Budget, int Connections)> _shares = new(StringComparer.Ordinal);

    /// <param name="callsMax">The limit on in-flight requests of all clients.</param>
    /// <param name="bytesMax">The limit on in-flight request bytes of all clients.</param>
    internal SharedCallLimits(int callsMax, long bytesMax)
    {
        _share = (callsMax - (callsMax / 4), bytesMax - (bytesMax / 4));
        NamedGroups = new GroupBudgets(_share.Calls, _share.Bytes);
    }

    /// <summary>Limits each named group to the same part of the budget for nodes' requests.</summary>
    internal GroupBudgets NamedGroups { get; }

    /// <summary>
    /// Returns the key that identifies a connection's client: the login if authenticated, otherwise the remote address.
    /// </summary>
    internal static string OwnerOf(Hello hello)
    {
        if (hello is { Login: { } login, ProvedBy: not null })
        {
            // Each named database has its own users.
            ulong database = hello.Group is { } group && GroupNames.IsAssigned(group) ? group.Value : 0;
            return $"{database} {(int)login.Kind} {login.Name}";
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
                : (new ByteBudget(_share.Calls, _share.Bytes), 0);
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
