using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The node names and addresses that the groups' logs have recorded. Thread-safe.</summary>
internal sealed class NodeNameTable
{
    private readonly ConcurrentDictionary<NodeId, string> _names = [];
    private readonly ConcurrentDictionary<NodeId, string> _announced = [];

    /// <summary>Records a node's announced <c>name@host:port</c>. An empty string removes the node.</summary>
    internal void Learn(NodeId node, string announced)
    {
        _announced[node] = announced;
        if (NodeAddress.Divide(announced).Name is { Length: > 0 } name)
        {
            _names[node] = name;
        }
        else if (announced.Length == 0)
        {
            _names.TryRemove(node, out _);
            _announced.TryRemove(node, out _);
        }
    }

    /// <summary>Returns a node's name, or null if the node has none.</summary>
    internal string? Find(NodeId node) => _names.GetValueOrDefault(node);

    /// <summary>Returns what a node has last announced in any group, or null.</summary>
    internal string? FindAnnounced(NodeId node) => _announced.GetValueOrDefault(node);

    /// <summary>Replaces the node IDs in a message with the names that are unambiguous.</summary>
    internal string In(string text) => NodeIdText.Replace(text, _names.Select(static each => (each.Key, each.Value)));
}
