using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Remembers, on a cluster's first node, that not all of the nodes in its options have joined yet.</summary>
/// <remarks>Once they have, the list no longer matters, because an operator may shrink the cluster.</remarks>
internal sealed class ListedNodes(IDisk disk, NodeOptions options)
{
    private const string Marker = "awaiting-peers";

    private volatile int _count = BinaryPrimitives.TryReadInt32LittleEndian(
        disk.ReadIfExists(Marker, sizeof(int)),
        out int stored
    )
        ? stored
        : 0;

    /// <summary>The number of listed nodes, or null if none is awaited.</summary>
    internal int? Awaited => _count is > 0 and var count ? Math.Min(count, CountOf(options)) : null;

    /// <summary>Call when the node decides to bootstrap a cluster.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="nodes">The number of different nodes. The options may list this node under another name.</param>
    internal static void Await(IDisk disk, int nodes)
    {
        Span<byte> content = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(content, nodes);
        disk.ReplaceRootFile(Marker, content);
    }

    /// <exception cref="DiskException">The marker could not be deleted.</exception>
    internal void Update(Membership members)
    {
        if (FormationRules.CountJoined(members) >= Awaited)
        {
            disk.DeleteRootFile(Marker);
            _count = 0;
        }
    }

    internal static int CountOf(NodeOptions options) => Math.Max(options.ExpectedPeers, options.ListedServers);
}
