using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Tracks inbound connections, enforces the connection limits, and keeps the current connection of each peer.
/// Thread-safe.
/// </summary>
internal sealed class AcceptedConnections(Endpoint endpoint)
{
    // More nodes than any cluster has, yet the records take only a few hundred kilobytes of memory.
    private const int PeerRecordsMax = 4096;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, AcceptedConnection> _served = [];

    // The connections that have not completed the handshake.
    private readonly SortedDictionary<ulong, AcceptedConnection> _unheard = [];

    // Each peer's newest connection, and the latest incarnation of every peer that has ever connected, up to
    // PeerRecordsMax.
    private readonly SortedDictionary<NodeId, PeerReceiver> _receivers = [];
    private readonly SortedDictionary<NodeId, PeerRecord> _peerRecords = [];
    private ulong _lastNumber;
    private int _clientCount;
    private int _nodeCount;
    private bool _isClosed;

    private EndpointOptions Options => endpoint.Options;

    /// <summary>Registers a new connection before its handshake.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="displaced">An older connection that must be closed to make space, or null.</param>
    /// <returns>The registered connection, or null after <see cref="Close"/>.</returns>
    internal AcceptedConnection? TryEnter(IConnection connection, out AcceptedConnection? displaced)
    {
        displaced = null;
        lock (_gate)
        {
            if (_isClosed)
            {
                return null;
            }

            if (_unheard.Count >= Options.UnheardConnectionsMax)
            {
                // Evict the oldest connection of the address that has the most. A legitimate client would have sent the
                // handshake long ago.
                displaced = _unheard
                    .Values.GroupBy(static each => each.Address, StringComparer.Ordinal)
                    .MaxBy(static from => from.Count())!
                    .First();
                displaced.IsEvicted = true;
                _unheard.Remove(displaced.Number);
            }

            var served = new AcceptedConnection(++_lastNumber, connection);
            _served.Add(served.Number, served);
            _unheard.Add(served.Number, served);
            return served;
        }
    }

    /// <summary>
    /// Records a connection's handshake. Call this before the host authorizes the connection, so that a concurrent
    /// policy change rechecks the connection.
    /// </summary>
    internal void RecordHello(AcceptedConnection served, Hello? hello)
    {
        lock (_gate)
        {
            served.Handshake = hello is null ? null : (hello, served.Connection.PeerNames);
        }
    }

    /// <summary>
    /// Admits a connection whose handshake was accepted. This is the last step before the handshake response, and is
    /// atomic: if a node has two concurrent handshakes, the later incarnation's connection survives, regardless of
    /// which response is sent first.
    /// </summary>
    /// <returns>The reason for rejection, or null if the connection is admitted.</returns>
    internal HelloRefusal? Admit(AcceptedConnection served, Hello hello)
    {
        PeerReceiver? older = null;
        lock (_gate)
        {
            if ((CheckIncarnation_NeedsLock(hello) ?? TakeSlot_NeedsLock(served, hello)) is { } refusal)
            {
                return refusal;
            }

            if (hello is { Kind: ConnectionKind.Peer, Node: { } node })
            {
                var peerRecord = new PeerRecord(hello.Incarnation, hello.Log, hello.Advertised);
                _receivers.TryGetValue(node, out older);
                _receivers[node] = served.Receiver = new PeerReceiver(endpoint, served.Connection, hello, peerRecord);
                if ((hello.Features & WireFeatures.Provisional) == 0)
                {
                    Remember_NeedsLock(served.Receiver);
                }
            }
        }

        if (older is not null)
        {
            older.Retire();
            endpoint.Host.Happened(
                new NetworkEvent(
                    NetworkEventKind.ConnectionReplaced,
                    served.Connection.RemoteName,
                    hello.Node,
                    "A new connection from the node replaced the previous one."
                )
            );
        }

        return null;
    }

    /// <summary>
    /// Remembers a peer's handshake once the peer takes part in the cluster. Until then, another node may refuse it as
    /// a copy, and its record would make the original look stale.
    /// </summary>
    /// <returns>False if a newer connection has replaced this one.</returns>
    internal bool TryConfirm(PeerReceiver receiver)
    {
        lock (_gate)
        {
            if (_receivers.GetValueOrDefault(receiver.Node) != receiver)
            {
                return false;
            }

            Remember_NeedsLock(receiver);
            return true;
        }
    }

    private void Remember_NeedsLock(PeerReceiver receiver)
    {
        if (_peerRecords.Count < PeerRecordsMax || _peerRecords.ContainsKey(receiver.Node))
        {
            _peerRecords[receiver.Node] = receiver.Record;
        }
    }

    /// <summary>Returns the record of a node's latest process that took part in the cluster, or null.</summary>
    internal PeerRecord? FindRecord(NodeId node)
    {
        lock (_gate)
        {
            return _peerRecords.GetValueOrDefault(node);
        }
    }

    // Reject the node if we have seen a later incarnation of it, or if it has previously reported a longer log. Such a
    // node is a zombie process or runs on a copy of the node's disk (bug M04 in docs/internals/museum.md).
    private HelloRefusal? CheckIncarnation_NeedsLock(Hello hello) =>
        hello is { Kind: ConnectionKind.Peer, Node: { } node } && _peerRecords.TryGetValue(node, out PeerRecord? known)
            ? known.Validate(hello)
            : null;

    // Nodes and clients have separate limits. Otherwise many clients could take every slot and keep a disconnected node
    // from ever reconnecting.
    private HelloRefusal? TakeSlot_NeedsLock(AcceptedConnection served, Hello hello)
    {
        bool isNode = hello.Node is not null;
        int taken = isNode ? _nodeCount : _clientCount;
        int limit = isNode ? Options.NodeConnectionsMax : Options.ClientConnectionsMax;
        if (taken >= limit)
        {
            return new HelloRefusal(
                RefusalCode.Busy,
                (ulong)taken,
                (ulong)limit,
                $"Too many {(isNode ? "node" : "client")} connections: the limit of {taken} has been reached."
            );
        }

        // Reserve the last quarter for clients at other addresses.
        int perAddressLimit = limit - (limit / 4);
        if (
            !isNode
            && taken >= perAddressLimit
            && CountClients_NeedsLock(served.Address) is var own
            && own >= perAddressLimit
        )
        {
            return new HelloRefusal(
                RefusalCode.Busy,
                (ulong)own,
                (ulong)limit,
                $"Too many client connections from {served.Address}: the per-address limit of {own} has been reached."
            );
        }

        _unheard.Remove(served.Number);
        served.Class = isNode ? ConnectionClass.Node : ConnectionClass.Client;
        _nodeCount += isNode ? 1 : 0;
        _clientCount += isNode ? 0 : 1;
        return null;
    }

    private int CountClients_NeedsLock(string address) =>
        _served.Values.Count(other => other.Class == ConnectionClass.Client && other.Address == address);

    /// <summary>Removes a connection whose serving loop has finished.</summary>
    internal void Leave(AcceptedConnection served)
    {
        lock (_gate)
        {
            _served.Remove(served.Number);
            _unheard.Remove(served.Number);
            _nodeCount -= served.Class == ConnectionClass.Node ? 1 : 0;
            _clientCount -= served.Class == ConnectionClass.Client ? 1 : 0;
        }

        Unregister(served.Receiver);
    }

    /// <summary>Unregisters a peer's receiver, unless a newer connection has replaced it.</summary>
    internal void Unregister(PeerReceiver? receiver)
    {
        lock (_gate)
        {
            if (
                receiver is not null
                && _receivers.TryGetValue(receiver.Node, out PeerReceiver? current)
                && current == receiver
            )
            {
                _receivers.Remove(receiver.Node);
            }
        }
    }

    /// <summary>Returns the receiver for a node's messages, or null if the node has no inbound connection.</summary>
    internal PeerReceiver? FindReceiver(NodeId node)
    {
        lock (_gate)
        {
            return _receivers.GetValueOrDefault(node);
        }
    }

    /// <summary>Returns the timestamp at which we last heard from a node, or null if it has never connected.</summary>
    internal long? HeardAt(NodeId node)
    {
        lock (_gate)
        {
            return _receivers.GetValueOrDefault(node)?.HeardAt ?? _peerRecords.GetValueOrDefault(node)?.HeardAt;
        }
    }

    /// <summary>Whether <see cref="Reauthorize"/> has closed the connection.</summary>
    internal bool IsExpelled(AcceptedConnection served)
    {
        lock (_gate)
        {
            return served.IsExpelled;
        }
    }

    /// <summary>Re-authorizes all connections and closes those that the host now rejects.</summary>
    internal void Reauthorize()
    {
        AcceptedConnection[] all;
        lock (_gate)
        {
            all = [.. _served.Values.Where(static served => served.Handshake is not null)];
        }

        foreach (AcceptedConnection served in all)
        {
            if (served.Handshake is var (hello, names) && endpoint.Host.Judge(hello, names) is not null)
            {
                Expel(served);
            }
        }
    }

    private void Expel(AcceptedConnection served)
    {
        PeerReceiver? receiver;
        lock (_gate)
        {
            served.IsExpelled = true;
            receiver = served.Receiver;
        }

        receiver?.Retire();
        served.Connection.Abort();
    }

    /// <summary>Aborts all connections and rejects new ones.</summary>
    /// <returns>The tasks of their serving loops.</returns>
    internal Task[] Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (AcceptedConnection served in _served.Values)
            {
                served.Connection.Abort();
            }

            return [.. _served.Values.Select(static served => served.Task)];
        }
    }
}
