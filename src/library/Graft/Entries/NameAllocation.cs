using Graft.Consensus;

namespace Graft;

/// <summary>The parameters from which all replicas decide whether a named group fits, and which ID it gets.</summary>
/// <param name="Start">The low 32 bits of the epoch's first ID.</param>
/// <param name="CountMax">The maximum number of names in use.</param>
internal readonly record struct NameAllocation(uint Start, uint CountMax)
{
    // Below this margin are the IDs of release 0.5.0. The same margin at the top keeps IDs within their epoch.
    private const uint Margin = 1 << 28;

    /// <summary>The parameters that <see cref="NameAction.Create"/> implies.</summary>
    internal static NameAllocation Legacy => new(1, GroupNames.LegacyCountMax);

    /// <summary>Returns a cluster's parameters. Clients keep IDs, so a rebuilt cluster must start elsewhere.</summary>
    /// <remarks>The cluster's ID is random, as is the part of the epoch that tells two recoveries apart.</remarks>
    internal static NameAllocation Of(ClusterId cluster, Epoch epoch)
    {
        ulong random = new SeededRandom(cluster.Value ^ epoch.Value).NextUInt64();
        return new NameAllocation(Margin + (uint)(random % (uint.MaxValue - (2 * Margin))), GroupNames.CountMax);
    }
}
