using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A node on the network: one door for peers, callers and snapshots, and one link to each node it talks to.
/// </summary>
/// <remarks>
/// All loops run on the context in which they were started: that of <see cref="StartAsync"/>, and for a link that of
/// the <see cref="Peer"/> that created it. In production that is none.
/// </remarks>
public sealed class Endpoint : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<NodeId, PeerLink> _links = [];
    private readonly AcceptedConnections _accepted;
    private readonly Acceptor _acceptor;
    private readonly CallLines _callLines;
    private readonly List<Task> _ended = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly SeededRandom _random;
    private IDisposable? _watching;
    private bool _isDisposed;

    /// <summary>Sets an endpoint up. It neither listens nor connects yet.</summary>
    /// <param name="options">Who the node is, and its limits.</param>
    /// <param name="network">What moves the bytes.</param>
    /// <param name="time">The clock of every timeout.</param>
    /// <param name="random">For the pauses between attempts to connect. The endpoint's own from here on.</param>
    /// <param name="host">Takes what arrives.</param>
    /// <exception cref="ArgumentException">An option is outside of its range.</exception>
    public Endpoint(
        EndpointOptions options, INetwork network, TimeProvider time, SeededRandom random, IEndpointHost host)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(random);
        ArgumentNullException.ThrowIfNull(host);
        options.ThrowIfInvalid();
        (Options, Network, Time, _random, Host) = (options, network, time, random, host);
        Calls = new ByteBudget(options.CallsMax, options.CallBytesMax);
        Shares = new CallShares(options.CallsMax, options.CallBytesMax);
        NodeCalls = new ByteBudget(options.CallsMax, options.CallBytesMax);
        Snapshots = new SnapshotLimits(options.SnapshotsMax, options.SnapshotBytesPerSecond, time, options.CountWrites);
        _accepted = new AcceptedConnections(this);
        _acceptor = new Acceptor(this, _accepted);
        _callLines = new CallLines(this);
    }

    /// <summary>Where it listens, with the port that was chosen.</summary>
    /// <exception cref="InvalidOperationException">
    /// It doesn't: not started, or <see cref="EndpointOptions.Listen"/> is null.
    /// </exception>
    public NodeAddress ListenAddress =>
        _acceptor.Address ?? throw new InvalidOperationException("The endpoint isn't listening.");

    /// <summary>
    /// Asked where a node is that there is no link to, by a call: null if nobody knows. From any thread. Set before
    /// <see cref="StartAsync"/>.
    /// </summary>
    public Func<NodeId, NodeAddress?>? FindAddress { get; set; }

    internal EndpointOptions Options { get; }

    internal INetwork Network { get; }

    internal TimeProvider Time { get; }

    internal IEndpointHost Host { get; }

    /// <summary>Of received batches. What it holds is <see cref="EndpointOptions.ReceivedBytesMax"/>'s.</summary>
    internal BlockPool Pool { get; } = new();

    /// <summary>Of requests, which have a budget of their own: callers that wait must not keep appends away.</summary>
    internal BlockPool CallPool { get; } = new();

    /// <summary>Of clients' requests.</summary>
    internal ByteBudget Calls { get; }

    /// <summary>What each client may have of <see cref="Calls"/>.</summary>
    internal CallShares Shares { get; }

    /// <summary>
    /// Of nodes' requests. Clients may let theirs wait for as long as they like, and what a node passes on must not
    /// wait for them.
    /// </summary>
    internal ByteBudget NodeCalls { get; }

    internal SnapshotLimits Snapshots { get; }

    internal CancellationToken Stopping => _stopping.Token;

    internal NodeAddress? Advertised => Options.Advertised ?? _acceptor.Address;

    /// <summary>Begins to listen, if <see cref="EndpointOptions.Listen"/> says where. Once.</summary>
    /// <param name="ct">Gives up; nothing listens then.</param>
    /// <exception cref="IOException">It can't listen there.</exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    /// <exception cref="ObjectDisposedException">The endpoint is disposed.</exception>
    public async ValueTask StartAsync(CancellationToken ct)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        _watching ??= Network.Watch(what => Host.Happened(what));
        if (Options.Listen is { } address)
        {
            await _acceptor.ListenAsync(address, ct);
        }
    }

    /// <summary>Takes a connection that another door has accepted: a web server that shares its port, say.</summary>
    /// <param name="connection">
    /// The endpoint's from here on. One too many of its kind (<see cref="EndpointOptions.ClientConnectionsMax"/> and
    /// the two beside it) is refused; one after the end is closed unheard.
    /// </param>
    /// <returns>
    /// A task that ends when the connection has been served to its end. The connection is disposed then.
    /// </returns>
    public Task AcceptAsync(IConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return _acceptor.AcceptAsync(connection);
    }

    /// <summary>Makes a call to a node, over a connection that all such calls share.</summary>
    /// <inheritdoc cref="CallConnection.CallAsync(ushort, GroupId, ReadOnlyMemory{byte}, TimeSpan, byte,
    /// Action{ReadOnlyMemory{byte}}, CancellationToken)"/>
    /// <param name="node">
    /// Whom. <see cref="SetAddress"/> or <see cref="FindAddress"/> says where it is; if neither does, the call isn't
    /// sent.
    /// </param>
    /// <param name="method">What is asked; the host's numbers.</param>
    /// <param name="group">Of which group.</param>
    /// <param name="body">At most <see cref="WireLimits.CallBodyBytesMax"/> bytes.</param>
    /// <param name="timeout">For the whole call, connecting included.</param>
    /// <param name="hops">How often the request has been passed on, this time included.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    public ValueTask<CallReply> CallAsync(
        NodeId node, ushort method, GroupId group, ReadOnlyMemory<byte> body, TimeSpan timeout, byte hops,
        CancellationToken cancellation) =>
        _callLines.To(node).CallAsync(method, group, body, timeout, hops, cancellation);

    /// <summary>
    /// The link to a node; created on first use, and from then on it keeps a connection up. From any thread.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="address">
    /// Where a link that is created finds it; what is sent at once then waits for the connection instead of being
    /// dropped.
    /// </param>
    /// <exception cref="ArgumentException">It's this node itself.</exception>
    /// <exception cref="ObjectDisposedException">The endpoint is disposed.</exception>
    public PeerLink Peer(NodeId node, NodeAddress? address = null)
    {
        if (node == Options.Node)
        {
            throw new ArgumentException($"{node} is this node, and no peer of itself.", nameof(node));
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

        // Before the start: the first attempt begins in it, and takes what is sent from then on. What is dropped in its
        // place, a new leader's first append say, comes again with the next heartbeat only.
        if (address is { } place)
        {
            link.SetAddress(place);
        }

        link.Start();
        return link;
    }

    /// <summary>
    /// Says where a node is, and begins a link to it. The newest word counts, from the next attempt on; a pause between
    /// attempts ends. From any thread.
    /// </summary>
    /// <param name="node">The node. For this node itself nothing happens.</param>
    /// <param name="address">Where it is.</param>
    /// <exception cref="ObjectDisposedException">The endpoint is disposed.</exception>
    public void SetAddress(NodeId node, NodeAddress address)
    {
        if (node != Options.Node)
        {
            Peer(node, address).SetAddress(address);
        }
    }

    /// <summary>
    /// Ends the link to a node and closes what it has connected to us. It may come back: <see cref="Peer"/> begins
    /// another link then. From any thread.
    /// </summary>
    public void Forget(NodeId node)
    {
        Task calls = _callLines.ForgetAsync(node);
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

    /// <summary>
    /// Ends the links on which nobody has answered for a while, if nobody needs them. From any thread.
    /// </summary>
    /// <remarks>What the others have connected to us stays.</remarks>
    /// <param name="isNeeded">Whether there is anything to be said to a node.</param>
    /// <param name="silence">For how long at least.</param>
    public void EndLinks(Predicate<NodeId> isNeeded, TimeSpan silence)
    {
        ArgumentNullException.ThrowIfNull(isNeeded);
        DateTimeOffset before = Time.GetUtcNow() - silence;
        PeerLink[] idle;
        lock (_gate)
        {
            idle = [.. _links.Values.Where(link => link.Status is { IsConnected: false } status
                && status.Since <= before && !isNeeded(link.Node))];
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
    /// Has the host judge again who is connected to this node, and ends what it would refuse now: they dial again, and
    /// are told why not.
    /// </summary>
    /// <remarks>
    /// When this returns, the last message of those has been delivered. From any thread, but not from inside of <see
    /// cref="IEndpointHost.Received"/>.
    /// </remarks>
    public void JudgeAgain() => _accepted.JudgeAgain();

    /// <summary>Ends what this node's links have connected: they dial again at once, and say what is so now.</summary>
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
    /// Refuses new connections from here on (<see cref="RefusalCode.Draining"/>); those that there are go on.
    /// </summary>
    public void Drain() => _acceptor.Drain();

    /// <summary>
    /// Ends everything: listening, connections, links; and waits until all loops have ended. A second time does
    /// nothing, and doesn't wait.
    /// </summary>
    /// <remarks>
    /// Not from a call to the host, whose loop it would wait for. A loop that ended by a bug throws it here again.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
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
        await _callLines.EndAsync();
        await _acceptor.EndAsync();
        foreach (Task task in tasks)
        {
            await task;
        }

        _stopping.Dispose();
    }

    // In a method of its own, because in an asynchronous one the analyzers ask for CancelAsync, which leaves the
    // context.
    private void CancelWaits() => _stopping.Cancel();

    /// <summary>
    /// Tells the host of a bug, unless the exception is one that a connection may end with. Always false: a filter for
    /// catch.
    /// </summary>
    internal bool Report(Exception exception)
    {
        Host.Faulted(exception);
        return false;
    }

    /// <summary>
    /// When a node that is connected to us was last heard, by a ping at the latest, and in which life it is.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="heard">A reading of the clock's <see cref="TimeProvider.GetTimestamp"/>.</param>
    /// <param name="incarnation">Its life.</param>
    /// <returns>False if it isn't connected: nothing of it can be heard.</returns>
    public bool TryGetHeard(NodeId node, out long heard, out Incarnation incarnation)
    {
        PeerReceiver? receiver = _accepted.FindReceiver(node);
        (heard, incarnation) = (receiver?.HeardAt ?? 0, receiver?.Incarnation ?? Incarnation.Unknown);
        return receiver is not null;
    }

    /// <summary>
    /// When a node was last heard, as a timestamp, whether it's still connected or not; null if it never was.
    /// </summary>
    internal long? LastHeard(NodeId node) => _accepted.HeardAt(node);

    /// <summary>The link to a node; null if there is none. From any thread.</summary>
    public PeerLink? FindPeer(NodeId node)
    {
        lock (_gate)
        {
            return _links.GetValueOrDefault(node);
        }
    }
}
