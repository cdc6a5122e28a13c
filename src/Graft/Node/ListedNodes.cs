using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Remembers, on a cluster's first node, that not all of the nodes in its options have joined yet.</summary>
/// <remarks>Once they have, the list no longer matters, because an operator may shrink the cluster.</remarks>
internal sealed class ListedNodes(IDisk disk, NodeOptions options)
{
    private const string Marker = "awaiting-peers";

    private volatile bool _areAwaited = disk.FileExists(Marker);

    /// <summary>The number of listed nodes, or null if none is awaited.</summary>
    internal int? Awaited => _areAwaited ? CountOf(options) : null;

    /// <summary>Call when the node bootstraps a cluster.</summary>
    internal static void Await(IDisk disk, NodeOptions options)
    {
        if (CountOf(options) > 1)
        {
            disk.ReplaceRootFile(Marker, []);
        }
    }

    /// <exception cref="DiskException">The marker could not be deleted.</exception>
    internal void Update(Membership members)
    {
        if (FormationRules.CountJoined(members) >= Awaited)
        {
            disk.DeleteRootFile(Marker);
            _areAwaited = false;
        }
    }

    private static int CountOf(NodeOptions options) => Math.Max(options.ExpectedPeers, options.ListedServers);
}
