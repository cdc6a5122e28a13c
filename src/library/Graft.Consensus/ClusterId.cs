namespace Graft.Consensus;

/// <summary>
/// Identifies the cluster that a node, file or message belongs to. All groups on a node belong to the same cluster.
/// </summary>
/// <remarks>Two clusters that use the same node IDs must never exchange votes, so a mismatch is rejected.</remarks>
/// <param name="Value">Generated randomly at bootstrap; zero if unknown.</param>
public readonly record struct ClusterId(ulong Value)
{
    public override string ToString() => $"c{Value:x}";
}
