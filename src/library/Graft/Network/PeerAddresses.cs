using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Tracks the addresses of other nodes, both as reported by the log or a member and as advertised by the nodes
/// themselves.
/// </summary>
/// <remarks>
/// Either address may be stale: a restart replays old addresses from the log, and a node may have moved since last
/// advertising an address. The advertised address is tried first. If there is no response, attempts alternate between
/// the two. Thread-safe.
/// </remarks>
internal sealed class PeerAddresses
{
    // Limits the number of advertised addresses kept for non-members. The limit is larger than any cluster. Addresses
    // from the log are bounded by the log.
    private const int NonMembersMax = 4096;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, NodeAddress> _logged = [];
    private readonly SortedDictionary<NodeId, NodeAddress> _advertised = [];

    // The address at which each node last failed to respond.
    private readonly SortedDictionary<NodeId, string> _missed = [];

    /// <summary>Returns the address to try for a node, or null if none is known.</summary>
    internal NodeAddress? Find(NodeId node)
    {
        lock (_gate)
        {
            bool isLogged = _logged.TryGetValue(node, out NodeAddress logged);
            bool isAdvertised = _advertised.TryGetValue(node, out NodeAddress advertised);
            bool isMissed = isLogged && isAdvertised && _missed.GetValueOrDefault(node) == advertised.ToString();
            return isAdvertised && !isMissed ? advertised
                : isLogged ? logged
                : null;
        }
    }

    /// <summary>Records a node's address as reported by the log or by a member.</summary>
    internal void RecordLogged(NodeId node, NodeAddress address)
    {
        lock (_gate)
        {
            _logged[node] = address;
        }
    }

    /// <summary>Records the address that a node advertised itself.</summary>
    internal void RecordAdvertised(NodeId node, NodeAddress address)
    {
        lock (_gate)
        {
            if (_logged.ContainsKey(node) || _advertised.ContainsKey(node) || _advertised.Count < NonMembersMax)
            {
                _advertised[node] = address;
                _missed.Remove(node);
            }
        }
    }

    /// <summary>Records that a node didn't respond at an address.</summary>
    internal void Miss(NodeId node, string address)
    {
        lock (_gate)
        {
            if (_advertised.ContainsKey(node))
            {
                _missed[node] = address;
            }
        }
    }

    /// <summary>Discards a node's addresses, until the node advertises one again.</summary>
    internal void Forget(NodeId node)
    {
        lock (_gate)
        {
            _logged.Remove(node);
            _advertised.Remove(node);
            _missed.Remove(node);
        }
    }
}
