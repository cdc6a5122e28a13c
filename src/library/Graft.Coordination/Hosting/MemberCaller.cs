using Graft.Consensus;
using Graft.Network;

namespace Graft.Coordination;

/// <summary>Calls the coordination group from one of the group's members.</summary>
/// <param name="untilUp">Waits until the node has started.</param>
internal sealed class MemberCaller(Func<CancellationToken, ValueTask<GraftNode>> untilUp) : ICoordinationCaller
{
    // Used until the group is known. Nodes may be configured with another limit, but the default is small enough to
    // rely on.
    private static readonly int DefaultBytesMax = new NodeOptions().CommandBytesMax;

    private GraftGroup? _group;

    /// <summary>The node's ID, once <see cref="FindAsync"/> has found the group.</summary>
    internal NodeId? Node { get; private set; }

    public int CommandBytesMax => Volatile.Read(ref _group)?.CommandBytesMax ?? DefaultBytesMax;

    public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        // A node's connections and loops must not capture the context of a synchronous call.
        BlockedCaller.Leave();
        return await (await FindAsync(cancellation)).WriteAsync(command, default, cancellation);
    }

    public async ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        BlockedCaller.Leave();
        return await (await FindAsync(cancellation)).QueryAsync(query, consistency, timeout, cancellation);
    }

    /// <summary>Returns the group, for operations that only a member can perform.</summary>
    /// <exception cref="RejectedException">The node did not start in time, or will not start.</exception>
    internal async ValueTask<GraftGroup> FindAsync(CancellationToken cancellation)
    {
        if (Volatile.Read(ref _group) is { } known)
        {
            return known;
        }

        GraftNode node = await untilUp(cancellation);
        GraftGroup found = await node.CreateGroupAsync(CoordinationGroup.Id, default, cancellation);
        Node = node.Id;
        Volatile.Write(ref _group, found);
        return found;
    }
}
