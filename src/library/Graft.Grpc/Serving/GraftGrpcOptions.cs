using Graft.Consensus;

namespace Graft.Grpc;

/// <summary>Options that restrict the access of gRPC callers.</summary>
public sealed class GraftGrpcOptions
{
    /// <summary>
    /// The groups that callers may access. By default this is only <see cref="GraftNode.DefaultGroup"/>. Coordination
    /// primitives such as locks are kept in a separate group that other callers should not write to.
    /// </summary>
    public ISet<GroupId> Groups { get; } = new HashSet<GroupId> { GraftNode.DefaultGroup };
}
