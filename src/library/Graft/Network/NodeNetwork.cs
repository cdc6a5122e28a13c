using System.Buffers;
using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A node's network layer: routes group messages, transfers snapshots and tracks peer addresses.</summary>
internal sealed class NodeNetwork : IEndpointHost, IPeers, IAsyncDisposable
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(1);

    private readonly NodeRuntime _runtime;
    private readonly EndpointOptions _options;
    private readonly Endpoint _endpoint;
    private readonly SnapshotDownloads _downloads;
    private readonly ConcurrentQueue<WireMessage> _messages = new();
    private readonly PeerAddresses _addresses = new();
    private readonly ConcurrentDictionary<NodeId, Epoch> _earlierEpochs = new();
    private readonly Action<Exception> _faulted;
    private readonly INodeGuard? _guard;
    private readonly StartupHandshakeGate _startupGate;
    private readonly AddressConflicts _conflicts;
    private readonly DirectoryVerdicts _verdicts;
    private readonly ulong _start;
    private readonly SortedDictionary<NodeId, TimeSpan> _timeouts = [];
    private readonly PeerFeatures _features;
    private long _shortestTimeout = long.MaxValue;
    private Task? _disposed;
    private ulong _announcedEpoch;
    private CallService? _calls;
    private bool _hasMoved;

    internal NodeNetwork(
        NodeRuntime runtime,
        EndpointOptions options,
        INetwork network,
        SeededRandom random,
        Action<Exception> faulted,
        INodeGuard? guard = null
    )
    {
        (_runtime, _options, _faulted, _guard, _start) = (runtime, options, faulted, guard, runtime.StartNumber);
        _startupGate = new StartupHandshakeGate((group, message) => LinkTo(message.To).Send(group, message, default));
        _features = new PeerFeatures(runtime.Disk);
        _endpoint = new Endpoint(options, network, runtime.Clock.Time, random, this)
        {
            FindAddress = AddressOf,
            OnFeatures = _features.Record,
            IsProvisional = () => !_startupGate.HasPassed,
            AcknowledgesPing = peer => runtime.QuiescedPeers?.RenewsPromises(peer) ?? true,
        };
        _downloads = new SnapshotDownloads(
            runtime,
            new SnapshotFetcher(options, network, runtime.Clock.Time, this),
            new SnapshotSearch(_endpoint, options.Node, runtime.Clock),
            AddressOf
        );
        _verdicts = new DirectoryVerdicts(runtime, runtime.Disk, _startupGate);
        _conflicts = new AddressConflicts(runtime.Clock.Time);
        runtime.Callbacks.EpochAdvanced = OnEpochRisen;
    }

    /// <summary>Receives network events that may interest an operator.</summary>
    internal Action<NetworkEvent>? OnEvent { get; set; }

    internal Endpoint Endpoint => _endpoint;

    /// <summary>A description of the addresses that another cluster also uses, or empty if there are none.</summary>
    internal string AddressConflict => _conflicts.Describe(_options.Advertised ?? _endpoint.ListenAddress, AddressOf);

    /// <summary>The members that this node refuses, because they predate <see cref="OldestRelease"/>.</summary>
    internal IEnumerable<NodeId> OlderMembers =>
        from member in _runtime.Find(GroupRegistry.First)?.View.Membership.Members.ToArray() ?? []
        where _endpoint.FindPeer(member.Id) is { IsPeerTooOld: true }
        select member.Id;

    internal INodeGuard? Guard => _guard;

    public ClusterId Cluster => _runtime.Identity.Cluster;

    /// <summary>
    /// Fails the node if it is still running at its previous address. Call with the directory locked, and before
    /// listening: any response then comes from another directory, even if the address is an alias for this node.
    /// </summary>
    internal async Task ThrowIfCopyAsync(CancellationToken cancellation)
    {
        NodeId self = _options.Node;
        if (LastAddress.Find(_runtime.Disk, _runtime) is { } last && last != (_options.Advertised ?? _options.Listen))
        {
            _hasMoved = true;
            if (await CopyDetector.IsOriginalAtAsync(_endpoint, last, cancellation))
            {
                var verdict = OutdatedDirectoryException.Copied(self, $"{self} was already running at {last}.");
                _verdicts.Fail(verdict);
                throw verdict;
            }
        }
    }

    internal async Task StartAsync(CallService calls, CancellationToken cancellation)
    {
        _calls = calls;
        _announcedEpoch = Epoch.Value;
        await _endpoint.StartAsync(cancellation);
        SortedSet<NodeId> voters = FindVoters();
        _startupGate.Await(voters);
        LinkVoters();
        if (voters.Count > 0)
        {
            _runtime.Scheduler.Start(() => _ = ExpireHandshakesAsync());
        }
    }

    /// <summary>
    /// Completes when the reachable voters have checked this node's directory for staleness, or after one election
    /// timeout. Until then the node sends no votes or acknowledgements.
    /// </summary>
    internal async Task HandshakesDoneAsync(CancellationToken cancellation)
    {
        await ContextTasks.WaitAsync(_startupGate.Ended, cancellation);
        if (_startupGate.HasPassed)
        {
            LastAddress.Record(_runtime.Disk, _endpoint.Advertised);
        }
    }

    /// <summary>
    /// Creates a link to each voter of this node's groups that has none yet. Through these links the voters learn how
    /// far this node's log extends, and remember that after this process exits.
    /// </summary>
    internal void LinkVoters()
    {
        foreach (NodeId voter in FindVoters())
        {
            // The address may not have been replayed from the log yet, or may arrive while the link is created.
            if (LinkTo(voter).Address is null)
            {
                Redirect(voter);
            }
        }
    }

    private SortedSet<NodeId> FindVoters()
    {
        SortedSet<NodeId> voters = [];
        foreach (
            GroupView view in _runtime
                .AllGroups()
                .Select(static group => group.View)
                .Where(view => view.Removed is null && view.Membership.Contains(_options.Node))
        )
        {
            foreach (Member member in view.Membership.Members)
            {
                if (member.IsVoter && member.Id != _options.Node)
                {
                    voters.Add(member.Id);
                }
            }
        }

        return voters;
    }

    private async Task ExpireHandshakesAsync()
    {
        await Task.Delay(_options.ElectionTimeout, _runtime.Clock.Time, CancellationToken.None);
        _startupGate.OnTimeout();
    }

    private PeerLink LinkTo(NodeId node) => _endpoint.FindPeer(node) ?? _endpoint.Peer(node, AddressOf(node));

    // The epoch that this node's connections announced in their handshakes is now out of date.
    private void OnEpochRisen()
    {
        _endpoint.JudgeAgain();
        ulong now = Epoch.Value;
        ulong before = Interlocked.Exchange(ref _announcedEpoch, now);
        if (before != Epoch.None.Value && before != now)
        {
            _endpoint.Redial();
        }
    }

    /// <summary>Records a node's address as reported by the log or by a member.</summary>
    internal void Learn(NodeId node, NodeAddress address)
    {
        if (node != _options.Node)
        {
            _addresses.RecordLogged(node, address);
            Redirect(node);
        }
    }

    // Update only an existing link. Otherwise anyone who announced a node ID could make us dial that node forever.
    private void Redirect(NodeId node)
    {
        if (_addresses.Find(node) is { } address)
        {
            _endpoint.FindPeer(node)?.SetAddress(address);
        }
    }

    /// <summary>Stops contacting a node until its address is announced again.</summary>
    internal void Forget(NodeId node)
    {
        _addresses.Forget(node);
        RecordTimeout(node, null);
        _conflicts.End(node);
        _endpoint.Forget(node);
        _startupGate.OnLinksClosed(peer => peer == node);
    }

    /// <summary>
    /// Closes the links to nodes that share no group with this one. Replying to their last message creates a link, and
    /// another node may have their address by now.
    /// </summary>
    internal void DropNonMembers()
    {
        _endpoint.EndLinks(IsMember, _options.SilenceMax);
        _startupGate.OnLinksClosed(peer => _endpoint.FindPeer(peer) is null);
        _runtime.Callbacks.Broadcaster.RetainPeers(IsMember);
    }

    private bool IsMember(NodeId node) =>
        Array.Exists(_runtime.AllGroups(), group => group.View.Removed is null && group.View.Membership.Contains(node));

    private void PublishUnreachable(NodeId node, string reason)
    {
        if (IsMember(node))
        {
            _runtime.Callbacks.Broadcaster.Publish(new PeerUnreachableEvent(node, reason));
        }
    }

    public NodeAddress? AddressOf(NodeId node) => _addresses.Find(node);

    bool IPeers.Send(GroupId group, in Message message, ReadOnlySpan<StoredEntry> entries)
    {
        if (_startupGate.TryHold(group, message))
        {
            return entries.IsEmpty;
        }

        PeerLink link = LinkTo(message.To);
        if (entries.IsEmpty)
        {
            return link.Send(group, message, default);
        }

        WireEntry[] wire = ArrayPool<WireEntry>.Shared.Rent(entries.Length);
        for (int i = 0; i < entries.Length; i++)
        {
            ref readonly StoredEntry entry = ref entries[i];
            wire[i] = new WireEntry((byte)entry.Kind, entry.Checksum, entry.IsHeaderOnly, entry.Payload);
        }

        bool isSent = link.Send(group, message, wire.AsSpan(0, entries.Length));
        wire.AsSpan(0, entries.Length).Clear();
        ArrayPool<WireEntry>.Shared.Return(wire);
        return isSent;
    }

    void IPeers.FetchSnapshot(GroupActor group, Snapshot snapshot, NodeId from) =>
        _downloads.FetchOffered(group, snapshot, from);

    void IPeers.FetchState(GroupActor group, IReadOnlyList<NodeId> holders, LogIndex beyond) =>
        _runtime.Scheduler.Start(() => _ = _downloads.FetchStateAsync(group, holders, beyond));

    void IPeers.QueryApplied(
        GroupId group,
        IReadOnlyList<NodeId> nodes,
        Action<IReadOnlyList<(NodeId Node, LogIndex Applied)>> told
    ) => _runtime.Scheduler.Start(() => _ = QueryAppliedAsync(group, nodes, told));

    void IPeers.QuerySpace(GroupId group, NodeId node, SpaceNeed need, Action<SpaceReport?> onReport) =>
        _runtime.Scheduler.Start(() => _ = SpaceQuery.RunAsync(_endpoint, group, node, need, onReport));

    ValueTask<CallReply> IPeers.CallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => _endpoint.CallAsync(node, method, group, body, timeout, hops: 0, cancellationToken);

    bool IPeers.IsSending(GroupId group, NodeId node) => _endpoint.FindPeer(node)?.IsSending(group) == true;

    void IPeers.ReconnectNow(NodeId node) => _endpoint.FindPeer(node)?.TryAtOnce();

    Instant IPeers.HeardAt(NodeId node) =>
        _endpoint.LastHeard(node) is { } heard ? _runtime.Clock.At(heard) : Instant.DistantPast;

    Instant IPeers.HasHeardUsAt(NodeId node) =>
        _endpoint.FindPeer(node)?.AnsweredFrom is { } sent ? _runtime.Clock.At(sent) : Instant.DistantPast;

    TimeSpan IPeers.ShortestTimeout => new(Volatile.Read(ref _shortestTimeout));

    TimeSpan? IPeers.ElectionTimeoutOf(NodeId node)
    {
        lock (_timeouts)
        {
            return _timeouts.TryGetValue(node, out TimeSpan timeout) ? timeout : null;
        }
    }

    bool? IPeers.Supports(NodeId node, ulong feature) => _features.Supports(node, feature);

    LinkStatus? IPeers.LinkOf(NodeId node) => _endpoint.FindPeer(node)?.Status;

    Incarnation IPeers.IncarnationOf(NodeId node) =>
        _endpoint.TryGetHeard(node, out long _, out Incarnation incarnation) ? incarnation : Incarnation.Unknown;

    void IPeers.AbandonSnapshot(GroupId group, EntryId last) => _downloads.Abandon(group, last);

    public Epoch Epoch => _runtime.Epoch;

    public LogExtent Log => _runtime.LogExtent with { Start = _start };

    public Credential? Credential => _guard?.Credential;

    ILogins? IHelloPolicy.Logins => _guard;

    HelloRefusal? IHelloPolicy.Judge(Hello hello, IReadOnlyList<string> peerNames) =>
        _guard?.Judge(hello) is { } refusal ? refusal
        : hello.Kind != ConnectionKind.Call && hello.Cluster != Cluster
            ? new HelloRefusal(
                RefusalCode.OtherCluster,
                hello.Cluster.Value,
                Cluster.Value,
                $"Only cluster members can connect as peers. The target node belongs to cluster {Cluster}."
            )
        : hello.Node is null && !_startupGate.HasPassed && (_hasMoved || _startupGate.IsContested)
            // A copy would redirect its clients to the original's cluster.
            ? new HelloRefusal(RefusalCode.NotReady, 0, 0, "This node is waiting for its peers to accept it.")
        : ValidateEpoch(hello);

    // Every survivor listed in a recovery was moved to the new epoch before being restarted, and reports that epoch.
    // Other nodes must be rejected: a pre-recovery majority that saw a group's new term would respond with a higher
    // one.
    private HelloRefusal? ValidateEpoch(Hello hello)
    {
        if (hello.Node is not { } node)
        {
            return null;
        }

        Epoch held = _runtime.EpochToward(node);
        if (held.Excludes(hello.Epoch))
        {
            return new HelloRefusal(
                RefusalCode.OtherEpoch,
                hello.Epoch.Value,
                held.Value,
                $"Cluster {Cluster} was recovered from quorum loss. The connecting node is in epoch {hello.Epoch}, "
                    + $"but the target node is in epoch {held}. Wipe the connecting node's data directory and join "
                    + "as a new node. If that node was listed as a survivor in the recovery, apply the recovery to "
                    + "its directory instead."
            );
        }

        if (hello.Kind == ConnectionKind.Peer)
        {
            RecordEpoch(node, hello.Epoch);
        }

        return null;
    }

    // A node of an earlier epoch that shares another group with this node may connect, but is excluded from the groups
    // that were recovered without it.
    private void RecordEpoch(NodeId node, Epoch peerEpoch)
    {
        if (_runtime.Epoch.Excludes(peerEpoch))
        {
            _earlierEpochs[node] = peerEpoch;
        }
        else if (!_earlierEpochs.IsEmpty)
        {
            _earlierEpochs.TryRemove(node, out _);
        }
    }

    private bool IsExcluded(GroupActor group, NodeId node) =>
        !_earlierEpochs.IsEmpty
        && _earlierEpochs.TryGetValue(node, out Epoch peerEpoch)
        && group.Epoch.Excludes(peerEpoch)
        && !group.View.Membership.Contains(node);

    /// <summary>Handles a seed's refusal, which is the only one if the links have no current address.</summary>
    internal void OnSeedRefused(HelloRefusal refusal)
    {
        // The seeds of a node that was just recovered may belong to the cluster that it has left.
        if (Epoch.Number <= Epoch.First.Number || FindVoters().Count > 0)
        {
            _verdicts.OnRefused(null, refusal);
        }
    }

    void IEndpointHost.PeerRefused(NodeId node, HelloRefusal refusal)
    {
        // It is this node that refuses an older release. The link logs that once, as its failure.
        if (refusal.Code != HelloRefusal.OlderRelease)
        {
            _runtime.Events?.LinkRefused(node, refusal);
        }

        PublishUnreachable(node, refusal.Text);
        if (refusal.Code == RefusalCode.OtherCluster)
        {
            _conflicts.Replaced(node, new ClusterId(refusal.Held));
        }

        _verdicts.OnRefused(node, refusal);

        // Of two epochs with the same number, neither is later: the two recoveries run side by side until an operator
        // wipes one. Also, a node that was only just added to a recovered group has yet to learn the epoch over the
        // other node's link.
        var (own, other) = (new Epoch(refusal.Said), new Epoch(refusal.Held));
        if (refusal.Code == RefusalCode.OtherEpoch && other.Number > own.Number && _runtime.IsBehind(node, other))
        {
            _runtime.Supersede(new SupersededException(node, own, other));
        }
    }

    void IEndpointHost.Received(PeerMessage message)
    {
        GroupActor? group = _runtime.FindForPeer(message.Group);
        if (group is null || IsExcluded(group, message.Message.From))
        {
            message.Release();
        }
        else if (WireMessage.Take(message, _messages, _runtime.EntryBytesMax) is { } received)
        {
            group.Receive(received);
        }
    }

    void IEndpointHost.PeerConnected(NodeId node, Welcome welcome)
    {
        _conflicts.End(node);
        _features.Record(node, welcome.Features);
        RecordTimeout(node, welcome.ElectionTimeout);
        _startupGate.OnResponded(node);
        _runtime.Events?.LinkUp(node);
        _runtime.Callbacks.Broadcaster.Publish(new PeerReachableEvent(node));
        PeerHeard(node, welcome.Incarnation, welcome.Advertised);
    }

    // Record the timeout before sending anything to the node, because a lease may be based on its responses. Null
    // removes the entry of a former member.
    private void RecordTimeout(NodeId node, TimeSpan? timeout)
    {
        lock (_timeouts)
        {
            if (timeout is not { } value)
            {
                _timeouts.Remove(node);
            }
            else if (value > TimeSpan.Zero)
            {
                _timeouts[node] = value;
            }

            Volatile.Write(ref _shortestTimeout, _timeouts.Count == 0 ? long.MaxValue : _timeouts.Values.Min().Ticks);
        }
    }

    void IEndpointHost.PeerLost(NodeId node, string why)
    {
        _runtime.Events?.LinkDown(node, why);
        PublishUnreachable(node, why);
        _runtime.ReportUnreachable(node);
    }

    ValueTask<CallReply> IEndpointHost.ServeAsync(CallRequest request, CancellationToken cancellation) =>
        _calls!.ServeAsync(request, cancellation);

    ISnapshotSource? IEndpointHost.FindSnapshot(GroupId group, EntryId last, NodeId asker)
    {
        if (_runtime.Find(group)?.View.IsWitness == true)
        {
            // A witness's snapshots contain no state.
            return null;
        }

        // Pin the log after the snapshot for exactly the duration of the transfer.
        LogPin pin = _runtime.Pin(group, last.Index);
        try
        {
            var source = new StoredSnapshotSource(_runtime.Snapshots.Open(group, last), pin, cause =>
                _runtime.Find(group)?.SnapshotBroken(last, cause)
            );
            _runtime.Events?.SnapshotSent(group, last, asker);
            return source;
        }
        catch (Exception exception) when (exception is SnapshotException or DiskException)
        {
            pin.Dispose();
            _runtime.Find(group)?.SnapshotBroken(last, exception);
            return null;
        }
        catch
        {
            pin.Dispose();
            throw;
        }
    }

    void IEndpointHost.Happened(in NetworkEvent what)
    {
        OnEvent?.Invoke(what);
        _runtime.Events?.Happened(what);
        if (what is { Kind: NetworkEventKind.HelloRefused, Hello: { } hello })
        {
            _conflicts.RecordClaim(hello, Cluster);
        }

        if (what is { Kind: NetworkEventKind.LinkFailed, Node: { } node })
        {
            _startupGate.OnResponded(node, isIdInUse: what.Refusal == HelloRefusal.NodeIdInUse);
            PublishUnreachable(node, what.Text);
            _addresses.Miss(node, what.Remote);
            if (_addresses.Find(node) is { } next)
            {
                _endpoint.FindPeer(node)?.SetNextAddress(next);
            }
        }
    }

    void IEndpointHost.Faulted(Exception exception) => _faulted(exception);

    /// <summary>Shuts down the network. Later calls wait for the first call to finish.</summary>
    public async ValueTask DisposeAsync()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _disposed, ended.Task, null) is { } closing)
        {
            await closing;
            return;
        }

        try
        {
            await CloseAsync();
            ended.SetResult();
        }
        catch (Exception failure)
        {
            ended.SetException(failure);
            throw;
        }
    }

    private async Task CloseAsync()
    {
        // End the event streams first, so that closing the links isn't reported as a failure of the peers.
        _runtime.Callbacks.Broadcaster.Complete();
        _startupGate.Close();
        await _downloads.EndAsync();
        await _endpoint.DisposeAsync();
    }

    public void PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised)
    {
        if (advertised is { } address && node != _options.Node)
        {
            _addresses.RecordAdvertised(node, address);
            Redirect(node);
        }
    }

    private async Task QueryAppliedAsync(
        GroupId group,
        IReadOnlyList<NodeId> nodes,
        Action<IReadOnlyList<(NodeId Node, LogIndex Applied)>> onResults
    )
    {
        (NodeId Node, LogIndex Applied)?[] results = await ContextTasks.WhenAllAsync(
            nodes.Select(async node =>
            {
                try
                {
                    CallReply reply = await _endpoint.CallAsync(
                        node,
                        CallMethod.Describe,
                        group,
                        default,
                        QueryTimeout,
                        hops: 0,
                        CancellationToken.None
                    );
                    return reply.Status == ReplyStatus.Done && GroupInfo.TryRead(reply.Body.Span) is { } info
                        ? (node, info.Applied)
                        : ((NodeId, LogIndex)?)null;
                }
                catch (CallException)
                {
                    return null;
                }
            })
        );
        onResults([.. results.OfType<(NodeId, LogIndex)>()]);
    }
}
