using Graft.Consensus;
using Microsoft.Extensions.Options;

namespace Graft.Grpc;

/// <summary>Gives the gRPC services access to the host's node.</summary>
internal sealed class NodeAccess
{
    private readonly GraftGrpcOptions _options;
    private readonly HostedNode? _hosted;
    private readonly GraftNode? _own;
    private GraftGroup? _first;

    /// <param name="options">The groups that callers may access.</param>
    /// <param name="hosted">The node registered by <c>AddGraft</c>, if any.</param>
    /// <param name="own">A node that the application has started itself, if any.</param>
    /// <exception cref="InvalidOperationException">Neither node is registered.</exception>
    public NodeAccess(IOptions<GraftGrpcOptions> options, HostedNode? hosted = null, GraftNode? own = null)
    {
        if (hosted is null && own is null)
        {
            throw new InvalidOperationException(
                "There is no node to serve by gRPC. Call AddGraft, or add the GraftNode that you have started: "
                    + "builder.Services.AddSingleton(node)."
            );
        }

        (_options, _hosted, _own) = (options.Value, hosted, own);
    }

    /// <summary>The node, or null until it has started.</summary>
    internal GraftNode? Node => _own ?? _hosted!.Node;

    /// <summary>Waits for the node to start, for as long as the node's own calls would wait.</summary>
    /// <exception cref="RejectedException">The node did not start in time, or never will.</exception>
    internal ValueTask<GraftNode> NodeAsync(CancellationToken cancellation) =>
        _own is not null ? ValueTask.FromResult(_own) : _hosted!.UntilUpAsync(cancellation);

    /// <summary>Returns the group that a request specifies. Zero means the first group.</summary>
    /// <exception cref="RejectedException">The group is not served here, or the node did not start in time.</exception>
    internal async ValueTask<GraftGroup> GroupAsync(ulong named, CancellationToken cancellation)
    {
        GroupId id = named == 0 ? GraftNode.DefaultGroup : new GroupId(named);
        if (!_options.Groups.Contains(id))
        {
            throw new RejectedException(
                RejectReason.NoSuchGroup,
                $"{id} isn't served by gRPC here. Leave the group out of the request."
            );
        }

        if (id == GraftNode.DefaultGroup && Volatile.Read(ref _first) is { } first)
        {
            return first;
        }

        GraftNode node = await NodeAsync(cancellation);
        try
        {
            GraftGroup group = node.Group(id);
            if (id == GraftNode.DefaultGroup)
            {
                Volatile.Write(ref _first, group);
            }

            return group;
        }
        catch (ArgumentException none)
        {
            throw new RejectedException(RejectReason.NoSuchGroup, none.Message);
        }
    }
}
