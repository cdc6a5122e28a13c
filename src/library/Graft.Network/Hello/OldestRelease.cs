using Graft.Consensus;

namespace Graft.Network;

/// <summary>The oldest release that may share a cluster with this one (docs/internals/wire-format.md).</summary>
internal static class OldestRelease
{
    internal const string Name = "0.6.0";

    /// <summary>The two ways to upgrade an older cluster, as a clause without a capital or a period.</summary>
    internal const string Advice =
        $"upgrade every node to {Name} first, one at a time, or stop all nodes and upgrade them together";

    /// <summary>Returns the refusal for a peer of an older release, or null if the peer is recent enough.</summary>
    /// <param name="peer">The other side of a peer connection.</param>
    /// <param name="features">The features in that side's hello or welcome.</param>
    internal static HelloRefusal? Check(NodeId? peer, ulong features) =>
        (features & WireFeatures.Required) == WireFeatures.Required
            ? null
            : new HelloRefusal(
                HelloRefusal.OlderRelease,
                0,
                0,
                $"{peer} runs a release of Graft before {Name}, and can't share a cluster with a release after "
                    + $"{Name}. You must {Advice}."
            );
}
