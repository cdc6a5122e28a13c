using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Caches one connection for each member that is queried directly. The connections stay open until the process exits,
/// which is faster than closing each one. Those of a command run from the shell are closed when that command ends.
/// </summary>
/// <remarks>
/// A connection is bound to one database, and a node limits the connections of each client address. A command that
/// visits many databases therefore keeps only the newest connections to the other ones.
/// </remarks>
internal sealed class MemberConnections
{
    // For each node. This must exceed the number of databases that a command uses at the same time.
    private const int OthersMax = 8;

    // Shared by all databases of a command. The oldest connection comes first.
    private readonly List<(MemberConnections Owner, CallConnection Connection)> _all;
    private readonly Lock _gate;

    internal MemberConnections() => (_all, _gate) = ([], new());

    private MemberConnections(MemberConnections other) => (_all, _gate) = (other._all, other._gate);

    /// <summary>Returns an empty cache for another database of the same command.</summary>
    internal MemberConnections ForOtherDatabase() => new(this);

    /// <summary>Returns the open connection to a member, or null if there is none.</summary>
    internal CallConnection? Find(NodeAddress node)
    {
        lock (_gate)
        {
            foreach ((MemberConnections owner, CallConnection open) in _all)
            {
                if (owner == this && open.Address == node && open.WhyClosed is null)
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
    /// <exception cref="IOException">The member is unreachable or too old, or rejects the credentials.</exception>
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

        CallConnection connection = await ReleaseCheck.OpenAsync(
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
        CallConnection[] surplus;
        lock (_gate)
        {
            _all.Add((this, connection));
            surplus =
            [
                .. _all.Where(each => each.Owner != this && each.Connection.Address == node)
                    .SkipLast(OthersMax)
                    .Select(static each => each.Connection),
            ];
            _all.RemoveAll(each => surplus.Contains(each.Connection));
        }

        foreach (CallConnection old in surplus)
        {
            await old.DisposeAsync();
        }

        run.Terminal.Opened?.Invoke(connection);
        return connection;
    }
}
