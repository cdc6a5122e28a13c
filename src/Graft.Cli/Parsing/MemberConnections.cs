using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Caches one connection for each member that is queried directly. The connections stay open until the process exits,
/// which is faster than closing each one. Those of a command run from the shell are closed when that command ends.
/// </summary>
internal sealed class MemberConnections
{
    private readonly Lock _gate = new();
    private readonly List<CallConnection> _all = [];

    /// <summary>Returns the open connection to a member, or null if there is none.</summary>
    internal CallConnection? Find(NodeAddress node)
    {
        lock (_gate)
        {
            foreach (CallConnection open in _all)
            {
                if (open.Address == node && open.WhyClosed is null)
                {
                    return open;
                }
            }
        }

        return null;
    }

    /// <summary>Returns the connection to a member, opening one if needed.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="node">The member's address.</param>
    /// <param name="timeout">The timeout for connecting, and for the handshake.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="IOException">The member is unreachable, or rejects the credentials.</exception>
    internal async Task<CallConnection> OpenAsync(
        Invocation run,
        NodeAddress node,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        if (Find(node) is { } open)
        {
            return open;
        }

        CallConnection connection = await CallConnection.OpenAsync(
            run.Selection.Apply(
                new CallConnectionOptions
                {
                    Credential = run.Credential,
                    ConnectTimeout = timeout,
                    HelloTimeout = timeout,
                }
            ),
            run.CreateNetwork(),
            node,
            run.Terminal.Time,
            cancellation
        );
        lock (_gate)
        {
            _all.Add(connection);
        }

        run.Terminal.Opened?.Invoke(connection);
        return connection;
    }
}
