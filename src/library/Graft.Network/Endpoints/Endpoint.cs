using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A node's network endpoint: one listener for peers, callers and snapshot transfers, and one outbound link to each
/// peer.
/// </summary>
/// <remarks>
/// Each loop runs on the scheduling context on which it was started: the context of the <see cref="StartAsync"/> call
/// or, for a link, of the <see cref="Peer"/> call that created the link. In production there is no such context.
/// </remarks>
internal sealed class Endpoint : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, PeerLink> _links = [];
    private readonly AcceptedConnections _accepted;
    private readonly Acceptor _acceptor;
    private readonly RpcChannelPool _rpcChannels;
    private readonly List<Task> _ended = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly SeededRandom _random;
    private IDisposable? _watching;
    private bool _isDisposed;

    /// <summary>Creates an endpoint, without listening or connecting yet.</summary>
    /// <param name="options">The node's identity and limits.</param>
    /// <param name="network">The transport.</param>
    /// <param name="time">The clock for all timeouts.</param>
    /// <param name="random">The source of jitter for reconnect delays. The endpoint takes ownership.</param>
    /// <param name="host">Handles incoming messages and requests.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public Endpoint(
        EndpointOptions options,
        INetwork network,
        TimeProvider time,
        SeededRandom random,
        IEndpointHost host
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(random);
        ArgumentNullException.ThrowIfNull(host);
        options.ThrowIfInvalid();
        (Options, Network, Time, _random, Host) = (options, network, time, random, host);
        Calls = new ByteBudget(options.CallsMax, options.CallBytesMax);
        Shares = new SharedCallLimits(options.CallsMax, options.CallBytesMax);
        NodeCalls = new ByteBudget(options.CallsMax, options.CallBytesMax);
        Snapshots = new SnapshotLimits(options.SnapshotsMax, options.SnapshotBytesPerSecond, time, options.CountWrites);
        _accepted = new AcceptedConnections(this);
        _acceptor = new Acceptor(this, _accepted);
        _rpcChannels = new RpcChannelPool(this);
    }

    /// <summary>Gets the listen address, with the actual port.</summary>
    /// <exception cref="InvalidOperationException">
    /// The endpoint is not listening: <see cref="StartAsync"/> has not been called, or
    /// <see cref="EndpointOptions.Listen"/> is null.
    /// </exception>
    public NodeAddress ListenAddress =>
        _acceptor.Address ?? throw new InvalidOperationException("The endpoint is not listening.");

    /// <summary>
    /// Resolves the address for a call to a node that has no link, and returns null if the address is unknown. May be
    /// invoked on any thread. Set this property before calling <see cref="StartAsync"/>.
    /// </summary>
    public Func<NodeId, NodeAddress?>? FindAddress { get; set; }

    /// <summary>
    /// Decides whether a pong acknowledges a peer's ping. If not, the pong has the number 0, which only keeps the
    /// connection alive. May be invoked on any thread.
    /// </summary>
    internal Func<NodeId, bool>? AcknowledgesPing { get; init; }

    /// <summary>Whether a peer before <see cref="OldestRelease"/> has tried to connect. Not authenticated.</summary>
    internal bool HasRefusedOlderPeer { get; set; }

    /// <summary>Returns whether this node is <see cref="WireFeatures.Provisional"/>. Invoked on any thread.</summary>
    internal Func<bool> IsProvisional { get; init; } = static () => false;

    /// <summary>Receives the features of a node that has connected and takes part. Invoked on any thread.</summary>
    internal Action<NodeId, ulong>? OnFeatures { get; init; }

    internal EndpointOptions Options { get; }

    internal INetwork Network { get; }

    internal TimeProvider Time { get; }

    internal IEndpointHost Host { get; }

    /// <summary>
    /// The buffer pool for received message batches. Buffers in use count against
    /// <see cref="EndpointOptions.ReceivedBytesMax"/>.
    /// </summary>
    internal BlockPool Pool { get; } = new();

    /// <summary>The number of links, which may be slightly outdated. Takes no lock.</summary>
    internal int PeerCount => _links.Count;

    /// <summary>
    /// The buffer pool for requests. Requests have a separate budget, so that waiting callers cannot crowd out appends.
    /// </summary>
    internal BlockPool CallPool { get; } = new();

    /// <summary>The budget for clients' in-flight requests.</summary>
    internal ByteBudget Calls { get; }

    /// <summary>Each client's share of <see cref="Calls"/>.</summary>
    internal SharedCallLimits Shares { get; }

    /// <summary>
    /// The budget for nodes' in-flight requests. This is separate from <see cref="Calls"/>, because client requests may
    /// wait indefinitely and must not block requests that nodes forward.
    /// </summary>
    internal ByteBudget NodeCalls { get; }

    internal SnapshotLimits Snapshots { get; }

    internal CancellationToken Stopping => _stopping.Token;

    internal NodeAddress? Advertised => Options.Advertised ?? _acceptor.Address;

    /// <summary>Starts listening if <see cref="EndpointOptions.Listen"/> is set. Call this only once.</summary>
    /// <param name="ct">Cancels the start. The endpoint is then not listening.</param>
    /// <exception cref="IOException">Listening on the address failed.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    /// <exception cref="ObjectDisposedException">The endpoint is disposed.</exception>
    public async ValueTask StartAsync(CancellationToken ct)
    {
        CallerContext.Leave();
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        _watching ??= Network.Watch(networkEvent => Host.Happened(networkEvent));
        if (Options.Listen is { } address)
        {
            await _acceptor.ListenAsync(address, ct);
        }
    }

    /// <summary>Serves a connection accepted by another listener, such as a web server that shares its port.</summary>
    /// <param name="connection">
    /// The connection, which the endpoint takes ownership of. It is rejected if it would exceed the limit for that type
    /// of connection (see <see cref="EndpointOptions.ClientConnectionsMax"/> and the related limits). A disposed
    /// endpoint closes the connection without a handshake.
    /// </param>
    /// <returns>A task that completes when the connection has closed and been disposed.</returns>
    public Task AcceptAsync(IConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return CallerContext.Run(() => _acceptor.AcceptAsync(connection));
    }

    /// <summary>Calls a node over a connection shared by all calls to that node.</summary>
    /// <inheritdoc cref="CallConnection.CallAsync(ushort, GroupId, ReadOnlyMemory{byte}, TimeSpan, byte,
    /// Action{ReadOnlyMemory{byte}}, CancellationToken)" path="/*[not(self::param)]"/>
    /// <param name="node">
    /// The node to call. The address comes from <see cref="SetAddress"/> or <see cref="FindAddress"/>. If neither
    /// provides one, the call fails without sending the request.
    /// </param>
    /// <param name="method">The method number, as defined by the host.</param>
    /// <param name="group">The target group.</param>
    /// <param name="body">The request body, at most <see cref="WireLimits.CallBodyBytesMax"/> bytes.</param>
    /// <param name="timeout">The timeout for the whole call, including connecting.</param>
    /// <param name="hops">The number of times the request has been forwarded, including this time.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public ValueTask<CallReply> CallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        ReadOnlyMemory<byte> body,
        TimeSpan timeout,
        byte hops,
        CancellationToken cancellation
    ) => _rpcChannels.To(node).CallAsync(method, group, body, timeout, hops, cancellation);

    /// <summary>
    /// Gets or creates the link to a node. Once created, the link keeps a connection open. Thread-safe.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="address">
    /// The address for a newly created link. With an address, messages sent immediately are queued for the connection
    /// instead of being dropped.
    /// </param>
    /// <exception cref="ArgumentException">The node is the local node.</exception>
    /// <exception cref="ObjectDisposedException">The endpoint is disposed.</exception>
    public PeerLink Peer(NodeId node, NodeAddress? address = null)
    {
        if (node == Options.Node)
        {
            throw new ArgumentException($"{node} is the local node. A peer must be a different node.", nameof(node));
        }

        PeerLink link;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_links.TryGetValue(node, out PeerLink? known))
            {
                return known;
            }

            link = new PeerLink(this, node, _random.Fork());
            _links.Add(node, link);
        }

        // Set the address first, so that Start begins the first attempt and messages are queued from then on. A dropped
        // message, such as a new leader's first append, would not be resent until the next heartbeat.
        if (address is { } initialAddress)
        {
            link.SetAddress(initialAddress);
        }

        link.Start();
        return link;
    }

    /// <summary>
    /// Sets a node's address, and creates a link to the node if needed. The latest address is used from the next
    /// connection attempt on, and any backoff delay is cut short. Thread-safe.
    /// </summary>
    /// <param name="node">The node. The call is ignored for the local node.</param>
    /// <param name="address">The node's address.</param>
    /// <exception cref="ObjectDisposedException">The endpoint is disposed.</exception>
    public void SetAddress(NodeId node, NodeAddress address)
    {
        if (node != Options.Node)
        {
            Peer(node, address).SetAddress(address);
        }
    }

    /// <summary>
    /// Closes the link to a node and the node's inbound peer connection. The node may return later, in which case
    /// <see cref="Peer"/> creates a new link. Thread-safe.
    /// </summary>
    public void Forget(NodeId node)
    {
        Task calls = _rpcChannels.ForgetAsync(node);
        PeerReceiver? receiver = _accepted.FindReceiver(node);
        PeerLink? link;
        lock (_gate)
        {
            _ended.RemoveAll(task => task.IsCompleted);
            _ended.Add(calls);
            if (_links.Remove(node, out link))
            {
                _ended.Add(link.Loop);
            }
        }

        link?.Close();
        receiver?.Retire();
    }

    /// <summary>Closes links that have been disconnected for some time and are no longer needed. Thread-safe.</summary>
    /// <remarks>Inbound connections are not affected.</remarks>
    /// <param name="isNeeded">Returns whether the link to a node is still needed.</param>
    /// <param name="silence">The minimum time that a link must have been disconnected.</param>
    public void EndLinks(Predicate<NodeId> isNeeded, TimeSpan silence)
    {
        ArgumentNullException.ThrowIfNull(isNeeded);
        DateTimeOffset before = Time.GetUtcNow() - silence;
        PeerLink[] idle;
        lock (_gate)
        {
            idle =
            [
                .. _links.Values.Where(link =>
                    link.Status is { IsConnected: false } status && status.Since <= before && !isNeeded(link.Node)
                ),
            ];
            _ended.RemoveAll(task => task.IsCompleted);
            foreach (PeerLink link in idle)
            {
                _links.Remove(link.Node);
                _ended.Add(link.Loop);
            }
        }

        Array.ForEach(idle, static link => link.Close());
    }

    /// <summary>
    /// Asks the host to re-authorize all inbound connections, and closes the ones that the host now rejects. The remote
    /// sides learn the reason when they reconnect.
    /// </summary>
    /// <remarks>
    /// After this method returns, no further messages from the closed connections are delivered. Thread-safe, but must
    /// not be called from <see cref="IEndpointHost.Received"/>.
    /// </remarks>
    public void JudgeAgain() => _accepted.Reauthorize();

    /// <summary>
    /// Closes the connections of all outbound links. The links reconnect with an up-to-date handshake, after about
    /// <see cref="EndpointOptions.BackOffMin"/>.
    /// </summary>
    public void Redial()
    {
        PeerLink[] all;
        lock (_gate)
        {
            all = [.. _links.Values];
        }

        foreach (PeerLink link in all)
        {
            link.Redial();
        }
    }

    /// <summary>
    /// Starts refusing new connections with <see cref="RefusalCode.Draining"/>. Existing connections stay open.
    /// </summary>
    public void Drain() => _acceptor.Drain();

    /// <summary>
    /// Stops listening, closes all connections and links, and waits for all loops to exit. A second call returns
    /// immediately without waiting.
    /// </summary>
    /// <remarks>
    /// Must not be called from a host callback, because disposal waits for the loop that runs the callback and would
    /// deadlock. Rethrows the exception of a loop that failed because of a bug.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        List<Task> tasks;
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
            foreach (PeerLink link in _links.Values)
            {
                link.Close();
            }

            tasks = [.. _ended, .. _links.Values.Select(link => link.Loop)];
        }

        tasks.AddRange(_accepted.Close());

        CancelWaits();
        _watching?.Dispose();
        await _acceptor.StopListeningAsync();
        await _rpcChannels.EndAsync();
        await _acceptor.EndAsync();
        foreach (Task task in tasks)
        {
            await task;
        }

        _stopping.Dispose();
    }

    // A separate method, because in an async method the analyzers demand CancelAsync, which leaves the scheduling
    // context.
    private void CancelWaits() => _stopping.Cancel();

    /// <summary>
    /// Reports an unexpected exception to the host. Always returns false, for use as an exception filter.
    /// </summary>
    internal bool Report(Exception exception)
    {
        Host.Faulted(exception);
        return false;
    }

    /// <summary>
    /// Gets the time at which this node last heard from a connected peer, counting pings, and the peer's incarnation.
    /// </summary>
    /// <param name="node">The peer.</param>
    /// <param name="heard">The time, as a <see cref="TimeProvider.GetTimestamp"/> value.</param>
    /// <param name="incarnation">The peer's incarnation.</param>
    /// <returns>False if the peer has no inbound connection to this node.</returns>
    public bool TryGetHeard(NodeId node, out long heard, out Incarnation incarnation)
    {
        PeerReceiver? receiver = _accepted.FindReceiver(node);
        (heard, incarnation) = (receiver?.HeardAt ?? 0, receiver?.Incarnation ?? Incarnation.Unknown);
        return receiver is not null;
    }

    /// <summary>
    /// Returns the timestamp at which we last heard from a node, even one that has since disconnected, or null if the
    /// node has never connected.
    /// </summary>
    internal long? LastHeard(NodeId node) => _accepted.HeardAt(node);

    /// <summary>Returns why we can't connect to a node that has been connected to us for a while, or null.</summary>
    /// <remarks>Our link redials as soon as the node connects, so a restart of either node doesn't count.</remarks>
    internal string? FindOneWayError(NodeId node, TimeSpan period) =>
        _accepted.FindReceiver(node) is { } inbound
        && Time.GetElapsedTime(inbound.AcceptedAt) >= period
        && Time.GetElapsedTime(inbound.HeardAt) < period / 2
        && FindPeer(node) is { IsPeerRestarting: false, Status: { IsConnected: false } outbound }
        && Time.GetUtcNow() - outbound.Since >= period
            ? outbound.LastError
            : null;

    /// <summary>Returns the link to a node, or null if there is none. Thread-safe.</summary>
    public PeerLink? FindPeer(NodeId node)
    {
        lock (_gate)
        {
            return _links.GetValueOrDefault(node);
        }
    }
}
