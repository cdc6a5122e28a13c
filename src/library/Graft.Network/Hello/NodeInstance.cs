using Graft.Consensus;

namespace Graft.Network;

/// <summary>Identifies one start of a node. Copies of a data directory can have the same incarnation.</summary>
/// <param name="Incarnation">The incarnation.</param>
/// <param name="Start">The <see cref="LogExtent.Start"/>, or zero if the node doesn't report it.</param>
internal readonly record struct NodeInstance(Incarnation Incarnation, ulong Start)
{
    internal static NodeInstance Of(Hello hello) => new(hello.Incarnation, hello.Log.Start);

    internal static NodeInstance Of(Welcome welcome) => new(welcome.Incarnation, welcome.Start);

    /// <summary>Whether the two are certain to be different processes.</summary>
    internal bool DiffersFrom(NodeInstance other) =>
        Incarnation != other.Incarnation || (Start != other.Start && Start != 0 && other.Start != 0);
}
