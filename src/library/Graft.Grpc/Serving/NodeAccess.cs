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
                "No Graft node is registered for the gRPC services. Call AddGraft, or register a GraftNode that you "
                    + "have started: "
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

    /// <summary>Returns the group that a request specifies. Zero means <see cref="GraftNode.DefaultGroup"/>.</summary>
    /// <exception cref="RejectedException">The group is not served here, or the node did not start in time.</exception>
    internal async ValueTask<GraftGroup> GroupAsync(ulong requested, CancellationToken cancellation)
    {
        GroupId id = requested == 0 ? GraftNode.DefaultGroup : new GroupId(requested);
        if (!_options.Groups.Contains(id))
        {
            throw new RejectedException(
                RejectReason.NoSuchGroup,
                $"Group {id} is not served over gRPC on this node. Omit the group from the request, or add it to "
                    + "GraftGrpcOptions.Groups on the server."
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
        catch (ArgumentException exception)
        {
            throw new RejectedException(RejectReason.NoSuchGroup, exception.Message);
        }
    }
}
