using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The name of a node that was not given one: <c>node-</c> and the last six hex digits of the node ID.
/// </summary>
/// <remarks>
/// The ID is random and belongs to the data directory, so the name survives restarts and address changes, and differs
/// for a replacement at the same address. Two given nodes share a name with a probability of 1 in 16 million; commands
/// then ask for the ID, as for any ambiguous name.
/// </remarks>
internal static class DefaultName
{
    // An empty file. Directories that were initialized without the file keep their nodes unnamed.
    private const string Marker = "default-name";

    /// <summary>Returns the default name of a node, or null if the node has none.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="node">The node's ID.</param>
    /// <param name="assign">Whether to give the node a default name from now on.</param>
    /// <exception cref="DiskException">
    /// The marker file could not be created, or its existence could not be checked.
    /// </exception>
    internal static string? Resolve(IDisk disk, NodeId node, bool assign)
    {
        if (assign)
        {
            disk.Open(Marker, DiskAccess.Create).Dispose();
            disk.FlushDirectory("");
        }

        return disk.FileExists(Marker) ? Of(node) : null;
    }

    internal static string Of(NodeId node) =>
        string.Create(CultureInfo.InvariantCulture, $"node-{node.Value & 0xFFFFFF:x6}");
}
