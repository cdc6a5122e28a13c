using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// The nodes that the client knows: first the seeds, then the members that the seeds report. Keeps one channel per
/// node.
/// </summary>
internal sealed class Nodes : IAsyncDisposable
{
    // A leader that has failed a read may be stuck, and each further try could cost half of a read's timeout.
    private static readonly TimeSpan AvoidanceTime = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly ClientOptions _options;
    private readonly TimeProvider _time;
    private readonly SeededRandom _random;
    private readonly SortedDictionary<NodeId, NodeChannel> _nodes = [];
    private readonly List<NodeChannel> _seeds = [];
    private readonly List<Task> _closing = [];
#pragma warning disable CA2213 // The source has no timer, and its token is still read after disposal.
    private readonly CancellationTokenSource _closed = new();
#pragma warning restore CA2213
    private ClusterId _cluster;
#pragma warning disable CA2213 // Aliases of the channels above, and disposed with them.
    private NodeChannel? _leader;
    private NodeChannel? _lastGood;
    private NodeChannel? _avoided;
#pragma warning restore CA2213
    private long _avoidedAt;
    private Term _term;
    private long _sessionClock;
    private long _sessionClockAt;

    internal Nodes(ClientOptions options, ClientSeams seams)
    {
        (_options, _time, _random, _cluster) = (options, seams.Time, new SeededRandom(seams.Seed), options.Cluster);
        (Network, Group) = (seams.Network, new GroupBinding(options));
        foreach (NodeAddress seed in options.Seeds)
        {
            _seeds.Add(NewLine(null, seed));
        }
    }

    internal INetwork Network { get; }

    internal GroupBinding Group { get; }

    /// <summary>Canceled when the channels are disposed, which ends their connection attempts.</summary>
    internal CancellationToken Closed => _closed.Token;

    /// <summary>Whether a node has reported the group's members.</summary>
    internal bool HasLearned { get; private set; }

    /// <summary>Whether the client has been disposed.</summary>
    internal bool IsDisposed { get; set; }

    /// <summary>The cluster's ID. Zero until a node has responded, unless the options specify one.</summary>
    internal ClusterId Cluster
    {
        get
        {
            lock (_gate)
            {
                return _cluster;
            }
        }
    }

    /// <summary>
    /// The presumed leader, or null if no leader is known or the channel to the leader is currently unusable.
    /// </summary>
    internal NodeChannel? Leader
    {
        get
        {
            lock (_gate)
            {
                return _leader is { IsUsable: true } ? _leader : null;
            }
        }
    }

    /// <summary>The credential that this client authenticates with.</summary>
    internal Credential? Credential => _options.Credential;

    /// <summary>
    /// Whether a call has found another cluster in the place of this client's, which hasn't responded since.
    /// </summary>
    internal bool IsReplaced { get; private set; }

    /// <summary>
    /// Returns the error that ends a call early, if no node is usable because of this client's credentials, because of
    /// its old release, or because another cluster has replaced ours. One authentication failure or old node is enough
    /// if the other nodes are unreachable.
    /// </summary>
    internal RejectedException? FindRejection()
    {
        lock (_gate)
        {
            NodeChannel[] all = [.. _seeds, .. _nodes.Values];
            if (Array.Exists(all, static line => line.IsOpen || !line.HasFailed))
            {
                return null;
            }

            if (FindRefusal(all, RefusalCode.Unauthorized) is { } unauthorized)
            {
                return new RejectedException(RejectReason.Unauthorized, unauthorized);
            }

            if (Failures().OfType<OlderReleaseException>().FirstOrDefault() is { } old)
            {
                return new RejectedException(RejectReason.Malformed, old.Message) { IsOlderRelease = true };
            }

            if (FindRefusal(all, RefusalCode.OtherCluster) is not { } otherCluster || !IsDisplaced_NeedsLock())
            {
                return null;
            }

            IsReplaced = true;
            return new RejectedException(RejectReason.OtherCluster, otherCluster);
        }
    }

    /// <summary>
    /// Returns the mismatch if every node's last connection attempt had one. A node that is merely unreachable may come
    /// back with matching settings, as during a rolling change of certificates.
    /// </summary>
    internal TlsMismatch? FindTlsMismatch()
    {
        lock (_gate)
        {
            NodeChannel[] all = [.. _nodes.Values, .. _seeds];
            return Array.TrueForAll(all, static line => !line.IsOpen && line.LastConnectError is TlsMismatchException)
                ? (all.FirstOrDefault()?.LastConnectError as TlsMismatchException)?.Mismatch
                : null;
        }
    }

    /// <summary>
    /// Returns the error of each node whose last connection attempt failed, including nodes in back-off.
    /// </summary>
    internal IOException[] Failures()
    {
        lock (_gate)
        {
            return [.. _nodes.Values.Concat(_seeds).Select(static line => line.LastConnectError).OfType<IOException>()];
        }
    }

    /// <summary>
    /// Returns the nodes to try, in this order: the one that responded last, connected nodes, other nodes, and nodes
    /// whose last connection attempt failed. Within each class, seeds that have never responded come last.
    /// </summary>
    /// <param name="read">
    /// The consistency of a read, or null for another request. The read may name the only node that can serve it, and a
    /// seed that hasn't responded yet may be that node. The leader comes first for a read that it must confirm, but
    /// only a transaction that takes the write lock waits for a connection to the leader while another one is open.
    /// </param>
    internal NodeChannel[] Candidates(ReadConsistency? read = null)
    {
        NodeId? only = read?.Node;
        lock (_gate)
        {
            NodeChannel? leader = read is { } consistency ? FindReadLeader_NeedsLock(consistency) : null;
            leader = leader is { IsOpen: false, HasFailed: true } ? null : leader;
            bool isLeaderFirst = read is { PrefersLeader: true } || leader is { IsAnyOpen: true };
            return
            [
                .. _nodes
                    .Values.Concat(_seeds)
                    .Where(line => line.IsUsable && (only is null || (line.Node ?? only) == only))
                    .OrderBy(line =>
                        line == leader && isLeaderFirst ? -1
                        : line == _lastGood ? 0
                        : line.IsOpen ? 1
                        : line.HasFailed ? 4
                        : line == leader ? 2
                        : 3
                    ),
            ];
        }
    }

    /// <summary>Returns a connected node that a read should try first, or null if the choice isn't obvious.</summary>
    internal NodeChannel? FindPreferred(in ReadConsistency read)
    {
        lock (_gate)
        {
            if (!HasLearned)
            {
                return null;
            }

            if (read.Node is null && FindReadLeader_NeedsLock(read) is { IsOpen: true } leader)
            {
                return leader;
            }

            NodeChannel? line =
                read.Node is { } node ? _nodes.GetValueOrDefault(node)
                : read.PrefersLeader ? null
                : _lastGood;
            return line is { IsOpen: true } ? line : null;
        }
    }

    /// <summary>
    /// Adds the seeds again after all known nodes have stopped responding, because different nodes may now be at those
    /// addresses.
    /// </summary>
    internal void RestoreSeeds()
    {
        lock (_gate)
        {
            foreach (NodeAddress address in _options.Seeds)
            {
                if (!_seeds.Exists(seed => seed.Address == address))
                {
                    _seeds.Add(NewLine(null, address));
                }
            }
        }
    }

    /// <summary>
    /// Creates the ID of a single-write session with the given lifetime. Returns null if no node has reported the
    /// session clock yet.
    /// </summary>
    internal WriteOptions? CreateSingleWriteId(TimeSpan lifetime)
    {
        lock (_gate)
        {
            if (_sessionClock == 0)
            {
                return null;
            }

            lock (_random)
            {
                ulong drawn = WriteOrigin.Of(_cluster, Group.Id).MarkSingle(_random.NextUInt64());
                return SingleWrite.Name(drawn, SessionClock_NeedsLock() + lifetime.Ticks);
            }
        }
    }

    internal BackOff NewBackOff() => new(_options.BackOffMin, _options.BackOffMax, _random);

    internal BackOff NewLoginBackOff() => LoginBackOff.Create(_random);

    internal TimeSpan NextDelay(BackOff backOff)
    {
        lock (_random)
        {
            return backOff.Next();
        }
    }

    /// <summary>Registers a newly established connection.</summary>
    /// <returns>
    /// Null if the connection may be used. Otherwise the reason: the node belongs to a different cluster, for
    /// example because the seeds span several clusters and another one responded first.
    /// </returns>
    internal HelloRefusal? OnConnected(NodeChannel line, Welcome welcome)
    {
        lock (_gate)
        {
            _cluster = _cluster.Value == 0 ? welcome.Cluster : _cluster;
            if (_cluster != welcome.Cluster)
            {
                return new HelloRefusal(
                    RefusalCode.OtherCluster,
                    _cluster.Value,
                    welcome.Cluster.Value,
                    $"The node belongs to cluster {welcome.Cluster}, but cluster {_cluster} was expected."
                );
            }

            if (welcome.Group is { } group && !Group.TryBind(group))
            {
                return new HelloRefusal(RefusalCode.NotReady, 0, 0, $"The {Group} was replaced during the handshake.");
            }

            IsReplaced = false;
            foreach (NodeChannel other in _nodes.Values.Concat(_seeds))
            {
                other.ForgetRejectedLogin();
            }

            if (!_seeds.Remove(line))
            {
                return null;
            }

            NodeChannel? known = _nodes.GetValueOrDefault(welcome.Node);
            if (known is { IsAnyOpen: true })
            {
                // The seed is another address of a node that already has an open channel.
                CloseSoon_NeedsLock(line);
                return null;
            }

            if (known is not null)
            {
                _leader = _leader == known ? line : _leader;
                _lastGood = _lastGood == known ? line : _lastGood;
                CloseSoon_NeedsLock(known);
            }

            _nodes[welcome.Node] = line;
            if (welcome.Advertised is { } advertised)
            {
                line.Suggest(advertised);
            }

            return null;
        }
    }

    /// <summary>Records a node's description of its group.</summary>
    /// <returns>True if the node knows the leader and no node has reported a later term.</returns>
    internal bool Learn(GroupInfo info)
    {
        lock (_gate)
        {
            HasLearned = true;
            if (info.SessionClock > SessionClock_NeedsLock())
            {
                (_sessionClock, _sessionClockAt) = (info.SessionClock, _time.GetTimestamp());
            }

            foreach ((NodeId node, string text) in info.Addresses)
            {
                if (!NodeAddress.TryParse(text, out NodeAddress address, out _))
                {
                    continue;
                }

                if (_nodes.TryGetValue(node, out NodeChannel? line))
                {
                    line.Suggest(address);
                }
                else if (!_seeds.Exists(seed => seed.Address == address))
                {
                    // Addresses of seeds are skipped. The handshake will identify the node behind a seed, so a second
                    // channel would only duplicate the connection.
                    _nodes.Add(node, NewLine(node, address));
                }

                _nodes.GetValueOrDefault(node)?.SetName(NodeAddress.Divide(text).Name);
            }

            if (info.Leader is not { } leader || info.Term < _term)
            {
                return false;
            }

            (_term, _leader) = (info.Term, LineTo_NeedsLock(leader, info));
            return true;
        }
    }

    /// <summary>Follows a redirect to the leader that another node named.</summary>
    /// <returns>False if that leader's address is unknown.</returns>
    internal bool Redirect(NodeId leader)
    {
        lock (_gate)
        {
            _leader = _nodes.GetValueOrDefault(leader);
            return _leader is not null;
        }
    }

    /// <summary>Stops treating a node as the leader, because the node is not the leader or doesn't respond.</summary>
    internal void NotLeader(NodeChannel line)
    {
        lock (_gate)
        {
            _leader = _leader == line && !Planted.LeaderNeverDoubted ? null : _leader;
        }
    }

    internal void RecordSuccess(NodeChannel line)
    {
        RespondingNode.Record(line);
        lock (_gate)
        {
            _lastGood = line;
            _avoided = _avoided == line ? null : _avoided;
        }
    }

    /// <summary>Records that a node didn't serve a read. If it is the leader, reads stop preferring it.</summary>
    internal void RecordFailedRead(NodeChannel line)
    {
        lock (_gate)
        {
            if (line == _leader)
            {
                (_avoided, _avoidedAt) = (line, _time.GetTimestamp());
            }
        }
    }

    internal void RecordFailure(NodeChannel line)
    {
        lock (_gate)
        {
            _lastGood = _lastGood == line ? null : _lastGood;
        }
    }

    public async ValueTask DisposeAsync()
    {
        CancelConnecting();
        NodeChannel[] lines;
        Task[] closing;
        lock (_gate)
        {
            lines = [.. _nodes.Values, .. _seeds];
            closing = [.. _closing];
        }

        foreach (NodeChannel line in lines)
        {
            await line.DisposeAsync();
        }

        foreach (Task task in closing)
        {
            await task;
        }
    }

    // Cancels synchronously, because the thread pool may be unavailable to a blocking caller or a simulation.
    private void CancelConnecting() => _closed.Cancel();

    private static string? FindRefusal(NodeChannel[] lines, RefusalCode code) =>
        lines.Select(static line => line.Refusal).FirstOrDefault(refusal => refusal?.Code == code)?.Message;

    // One mistaken seed must not end the calls during an outage. A member's address must have been taken over, or all
    // seeds must lead to another cluster.
    private bool IsDisplaced_NeedsLock() =>
        _nodes.Values.Any(static line => line.Refusal?.Code is RefusalCode.OtherNode or RefusalCode.OtherCluster)
        || _options.Seeds.All(address =>
            _seeds.Exists(seed => seed.Address == address && seed.Refusal?.Code == RefusalCode.OtherCluster)
        );

    // Any other node would ask the leader, which adds a round trip.
    private NodeChannel? FindReadLeader_NeedsLock(in ReadConsistency read) =>
        read.PrefersLeader
        || (read.IsConfirmedByLeader && (_leader != _avoided || _time.GetElapsedTime(_avoidedAt) >= AvoidanceTime))
            ? _leader
            : null;

    private long SessionClock_NeedsLock() =>
        _sessionClock == 0 ? 0 : _sessionClock + _time.GetElapsedTime(_sessionClockAt).Ticks;

    private NodeChannel? LineTo_NeedsLock(NodeId node, GroupInfo info)
    {
        if (_nodes.TryGetValue(node, out NodeChannel? line))
        {
            return line;
        }

        string? text = info.Addresses.FirstOrDefault(row => row.Node == node).Address;
        return NodeAddress.TryParse(text, out NodeAddress address, out _)
            ? _seeds.Find(seed => seed.Address == address)
            : null;
    }

    private NodeChannel NewLine(NodeId? node, NodeAddress address) => new(this, node, address, NewBackOff(), _time);

    private void CloseSoon_NeedsLock(NodeChannel line)
    {
        _closing.RemoveAll(static task => task.IsCompleted);
        _closing.Add(CloseSoonAsync(line));
    }

    // Yield first, because the caller is still in the middle of opening this channel.
    private static async Task CloseSoonAsync(NodeChannel line)
    {
        await Task.Yield();
        await line.DisposeAsync();
    }
}
