using System.Globalization;
using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;
using Graft.Server;

namespace Graft.Run;

/// <summary>
/// Locates and connects to the application, either locally or through another machine's node port. Thread-safe.
/// </summary>
internal sealed class AppLocator : IAppLocator, IDisposable
{
    // Nodes raise no event when the leader changes, so we poll, but only while there are connections or waiters.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    // The range of retry delays. A new leader needs some time to start the application, and the application needs some
    // time to start listening.
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    // If no leader is known for this long, either there is none or this machine is partitioned.
    private static readonly TimeSpan LeaderlessMax = TimeSpan.FromSeconds(10);

    private readonly NodeId _self;
    private readonly Func<NodeId?> _findLeader;
    private readonly Func<bool> _isUpNow;
    private readonly Func<NodeId, ValueTask<NodeAddress?>> _findNode;
    private readonly MachineDialer _dialer;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly HashSet<Link> _links = [];
    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationToken _ended;
    private TaskCompletionSource _change = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodeId? _leader;
    private bool _isUp;
    private long _leaderless;
    private int _waiting;
    private bool _isWatched;
    private string _lastError = "";

    /// <param name="self">This node.</param>
    /// <param name="leader">
    /// Returns the node that should run the application, as far as this node knows, or null if no leader is known.
    /// </param>
    /// <param name="isUp">Returns whether the application is ready for connections on this machine.</param>
    /// <param name="find">Returns a node's address, or null if unknown.</param>
    /// <param name="dialer">Connects to other machines. Disposed with this instance.</param>
    /// <param name="time">The clock.</param>
    internal AppLocator(
        NodeId self,
        Func<NodeId?> leader,
        Func<bool> isUp,
        Func<NodeId, ValueTask<NodeAddress?>> find,
        MachineDialer dialer,
        TimeProvider time
    )
    {
        (_self, _findLeader, _isUpNow, _findNode, _dialer, _time) = (self, leader, isUp, find, dialer, time);
        _ended = _ending.Token;
    }

    public string LastError => Volatile.Read(ref _lastError);

    public bool HasFiles => FindBarrier is not null;

    /// <summary>Returns the barrier of this machine's latest run. Null without replicated directories.</summary>
    internal Func<IFileBarrier?>? FindBarrier { get; set; }

    /// <inheritdoc cref="BarrierStream.ResponseEnded"/>
    internal Action<TimeSpan, bool>? ResponseEnded { get; set; }

    /// <summary>Creates a locator from a server's view of the cluster.</summary>
    /// <param name="cluster">The server's view of the cluster.</param>
    /// <param name="leader">
    /// Returns the node that should run the application, as far as this node knows, or null if no leader is known.
    /// </param>
    /// <param name="isUp">Returns whether the application is ready for connections on this machine.</param>
    internal static AppLocator Of(ClusterView cluster, Func<NodeId?> leader, Func<bool> isUp) =>
        new(
            cluster.Node.Id,
            leader,
            isUp,
            async node => cluster.Find(await cluster.Group.StatusAsync(), node),
            new MachineDialer(cluster.Network, cluster.Secret),
            TimeProvider.System
        );

    /// <summary>
    /// Returns the HTTP route through which other machines connect to the application on this machine.
    /// </summary>
    /// <param name="rules">The listen rules. Only their application ports can be reached.</param>
    internal Route RouteFor(IReadOnlyList<ListenRule> rules)
    {
        var calls = new AppTunnelEndpoint(this, [.. rules.Select(static rule => rule.ProgramPort)]);
        return new Route(MachineDialer.Path, RequiredPermission.Administrator)
        {
            Get = calls.ServeAsync,
            GetOptions = new(
                QueryOption.Text("port", "The application's port."),
                QueryOption.Flag(MachineDialer.WaitForFiles, "Hold responses until file changes are committed.")
            ),
            IsStream = true,
        };
    }

    public async ValueTask<ProgramStream> ConnectAsync(AppTarget target, CancellationToken cancellation)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ended);
        for (int attempt = 0; ; attempt++)
        {
            Task change = RefreshAsync(out NodeId? leader);
            ProgramStream? connected =
                leader == _self ? await ConnectHereAsync(target, linked.Token)
                : leader is { } other ? await ConnectThereAsync(other, target, linked.Token)
                : Fail("The cluster has no leader.");
            if (connected is not null)
            {
                SetLastError("");
                return connected;
            }

            await WaitAsync(change, PauseAfter(attempt), linked.Token);
        }
    }

    /// <summary>Connects to the application on this machine, waiting if it is still starting.</summary>
    /// <returns>The connection, or null as soon as this node is not the one that should run the application.</returns>
    internal async ValueTask<ProgramStream?> ConnectHereAsync(AppTarget target, CancellationToken cancellation)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ended);
        for (int attempt = 0; ; attempt++)
        {
            Task change = RefreshAsync(out NodeId? leader);
            if (leader != _self)
            {
                return null;
            }

            if (!_isUpNow())
            {
                SetLastError("The application is starting or stopping on this machine.");
                await WaitAsync(change, Timeout.InfiniteTimeSpan, linked.Token);
            }
            else if (await LoopbackPort.ConnectAsync(target.Port, linked.Token) is { } connected)
            {
                if (target.WaitsForFiles && FindBarrier?.Invoke() is { } barrier)
                {
                    var delayed = new BarrierStream(connected, barrier, _time) { ResponseEnded = ResponseEnded };
                    connected = new ProgramStream(delayed, connected.EndAsync);
                }

                return Track(connected, _self);
            }
            else
            {
                SetLastError(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"The application is running on this machine but is not listening on port {target.Port} "
                            + $"of 127.0.0.1."
                    )
                );
                await WaitAsync(change, PauseAfter(attempt), linked.Token);
            }
        }
    }

    /// <summary>
    /// Re-checks the application's location. Call this when the application starts or exits on this machine, so that
    /// waiters wake immediately.
    /// </summary>
    public void Refresh() => _ = RefreshAsync(out _);

    /// <summary>Closes all connections to the application, including those from other machines.</summary>
    public void Dispose()
    {
        if (!_ended.IsCancellationRequested)
        {
            _ending.Cancel();
            _ending.Dispose();
            Cut(static _ => true);
            _dialer.Dispose();
        }
    }

    private static TimeSpan PauseAfter(int attempt) => attempt > 4 ? LongestPause : FirstPause * (1 << attempt);

    private async ValueTask<ProgramStream?> ConnectThereAsync(
        NodeId node,
        AppTarget target,
        CancellationToken cancellation
    )
    {
        if (await _findNode(node) is not { } address)
        {
            return Fail($"The address of the leader, node {node}, is unknown.");
        }

        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var attempt = new Link(node, () => TryCancel(linked));
        if (!TryAdd(attempt))
        {
            return null;
        }

        try
        {
            return await _dialer.ConnectAsync(address, target, linked.Token) is { } connected
                ? Track(connected, node)
                : Fail($"The node at {address} is not running the application.");
        }
        catch (IOException exception)
        {
            return Fail(exception.Message);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return Fail($"The application is no longer running at {address}.");
        }
        finally
        {
            Remove(attempt);
        }
    }

    private static void TryCancel(CancellationTokenSource attempt)
    {
        try
        {
            attempt.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The attempt has just completed.
        }
    }

    private void SetLastError(string error) => Volatile.Write(ref _lastError, error);

    private ProgramStream? Fail(string error)
    {
        SetLastError(error);
        return null;
    }

    // Tracks a connection, in order to close it when the application moves to another node.
    private ProgramStream? Track(ProgramStream connected, NodeId node)
    {
        var link = new Link(node, connected.Abort);
        connected.Ended = _ => Remove(link);
        if (TryAdd(link))
        {
            return connected;
        }

        connected.Dispose();
        return null;
    }

    private bool TryAdd(Link link)
    {
        lock (_gate)
        {
            bool isCurrent = (_leader is null || _leader == link.Node) && !_ended.IsCancellationRequested;
            if (isCurrent)
            {
                _links.Add(link);
                Watch_NeedsLock();
            }

            return isCurrent;
        }
    }

    private void Remove(Link link)
    {
        lock (_gate)
        {
            _links.Remove(link);
        }
    }

    // Refreshes the location and returns a task that completes at the next change.
    private Task RefreshAsync(out NodeId? leader)
    {
        leader = _findLeader();
        bool isUp = _isUpNow();
        TaskCompletionSource? changed = null;
        bool isLost;
        Task next;
        lock (_gate)
        {
            if (leader != _leader || isUp != _isUp)
            {
                _leaderless = leader is null && _leader is not null ? _time.GetTimestamp() : _leaderless;
                (_leader, _isUp, changed) = (leader, isUp, _change);
                _change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            isLost = leader is null && _links.Count > 0 && _time.GetElapsedTime(_leaderless) > LeaderlessMax;
            next = _change.Task;
        }

        if (changed is not null || isLost)
        {
            NodeId? now = leader;
            Cut(link => now is null ? isLost : link.Node != now);
            changed?.TrySetResult();
        }

        return next;
    }

    private void Cut(Predicate<Link> shouldClose)
    {
        Link[] closing;
        lock (_gate)
        {
            closing = [.. _links.Where(link => shouldClose(link))];
            _links.ExceptWith(closing);
        }

        foreach (Link link in closing)
        {
            link.End();
        }
    }

    private async Task WaitAsync(Task change, TimeSpan pause, CancellationToken cancellation)
    {
        lock (_gate)
        {
            _waiting++;
            Watch_NeedsLock();
        }

        try
        {
            await change.WaitAsync(pause, _time, cancellation);
        }
        catch (TimeoutException)
        {
            // Time for another attempt.
        }
        finally
        {
            lock (_gate)
            {
                _waiting--;
            }
        }
    }

    private void Watch_NeedsLock()
    {
        if (!_isWatched)
        {
            _isWatched = true;
            _ = WatchAsync();
        }
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(PollInterval, _time);
        try
        {
            while (await timer.WaitForNextTickAsync(_ended))
            {
                Refresh();
                lock (_gate)
                {
                    _isWatched = _waiting > 0 || _links.Count > 0;
                    if (!_isWatched)
                    {
                        return;
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The locator was disposed.
        }
    }

    /// <summary>A connection to the application, or a connection attempt.</summary>
    private sealed class Link(NodeId node, Action end)
    {
        internal NodeId Node => node;

        internal void End() => end();
    }
}
