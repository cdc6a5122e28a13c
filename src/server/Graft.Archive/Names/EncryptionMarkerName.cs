using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The name of an empty object that records that encryption was turned on or off.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Number">Orders the markers, starting at 1. The last marker is in effect.</param>
/// <param name="IsOn">Whether uploads must be encrypted.</param>
internal sealed record EncryptionMarkerName(ClusterId Cluster, ulong Number, bool IsOn) : ObjectName(Cluster)
{
    internal static string PrefixOf(ClusterId cluster) => $"{OfCluster(cluster)}{NameText.Encryption}/";

    public override string ToString() =>
        $"{PrefixOf(Cluster)}{NameText.Of(Number)}-{(IsOn ? NameText.On : NameText.Off)}";
}
