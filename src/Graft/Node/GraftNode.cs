using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A node: one log, one port, and the groups that live on them.</summary>
/// <remarks>
/// <para>
/// A directory is a node's for life: it's born with a random id and the id of its cluster, and a wiped disk is another
/// node. Where a node is reached is an attribute; it may move.
/// </para>
/// <para>
/// Dispose it to stop it: leadership is handed over, what is under way is answered, the log is closed in order.
/// </para>
/// <para>Any thread.</para>
/// </remarks>
public sealed class GraftNode : IAsyncDisposable
{
    /// <summary>The group of a program that has only one.</summary>
    public static readonly GroupId DefaultGroup = GroupBook.First;

    // A connection that is silent for longer is given up, unless elections take their time too.
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(3);

    // Long enough for the answer to whoever told us to stop.
    private static readonly TimeSpan StopDelay = TimeSpan.FromMilliseconds(200);

    private readonly NodeRuntime _runtime;
    private readonly NodeNetwork _network;
    private readonly NodeOptions _options;
    private readonly INetwork _bytes;
    private readonly Forwarder _forwarder;
    private readonly LeaderRequests _leaderRequests;
    private readonly MemberReports _reports;
    private readonly NodeAddresses _addresses;
    private readonly GroupRequests _groupRequests;
    private readonly NodeRemovals _removals;
    private readonly ClusterEntry _entry;
    private readonly NodeUpkeep _upkeep;
    private readonly Leaving _leaving;
    private readonly TaskCompletionSource<Removal> _removed = new(TaskCreationOptions.RunContinuationsAsynchronously);

#pragma warning disable CA2213 // It has neither a timer nor a wait handle, and a node may fail while it's stopped.
    private readonly CancellationTokenSource _stopping = new();
#pragma warning restore CA2213
    private Task? _stopped;
    private bool _isUp;

    private GraftNode(NodeRuntime runtime, NodeNetwork network, NodeOptions options, NodeSeams seams)
    {
        (_runtime, _network, _options, _bytes) = (runtime, network, options, seams.Network);
        _forwarder = new Forwarder(network.Endpoint, runtime.Identity.Node, runtime.Clock);
        _leaderRequests = new LeaderRequests(_forwarder, network.Endpoint, runtime.Clock)
        {
            DefaultTimeout = options.DefaultTimeout,
            Writes = new WriteScheduler(seams.Turns),
        };
        CancellationToken stopping = _stopping.Token;
        _reports = new MemberReports(runtime, network, options, _bytes, seams.Vitals) { Told = seams.Told };
        _addresses = new NodeAddresses(runtime, network, options, _leaderRequests);
        _groupRequests = new GroupRequests(runtime, Group, options.DefaultTimeout);
        var joins = new GroupJoins(runtime, network, _addresses, options, _bytes, Handle, stopping);
        _removals = new NodeRemovals(runtime, seams.Disk);
        var search = new RemovalSearch(runtime, network, _addresses, joins, options.Join.Count > 0, stopping);
        _entry = new ClusterEntry(runtime, _addresses, _groupRequests, joins, search, options);
        _upkeep = new NodeUpkeep(
            runtime, network, _addresses, _removals, search, joins, _groupRequests, options, stopping);
        _leaving = new Leaving(runtime, _leaderRequests);
        runtime.Meters.CertificateTime =
            () => CertificateExpires - DateTimeOffset.UnixEpoch.AddTicks(runtime.Clock.WallTicks);
        runtime.Over = OnOver;
    }

    internal NodeRuntime Runtime => _runtime;

    /// <summary>Who it is: drawn when its directory was born, and the same at each start.</summary>
    public NodeId Id => _runtime.Identity.Node;

    /// <summary>The cluster that its directory belongs to, for good.</summary>
    public ClusterId Cluster => _runtime.Identity.Cluster;

    /// <summary>
    /// Where it listens, with the port that the system chose if <see cref="NodeOptions.Listen"/> named none.
    /// </summary>
    public NodeAddress Address => _network.Endpoint.ListenAddress;

    /// <summary>How it came to its cluster at this start.</summary>
    public NodeOrigin Origin => _entry.Origin;

    /// <summary>
    /// When the certificate ends that this node shows, or the last authority that it trusts, if that comes first; null
    /// without certificates.
    /// </summary>
    public DateTimeOffset? CertificateExpires => _bytes.CertificateExpires;

    /// <summary>
    /// Whether another cluster has an address of this one too: a node of it answers where a member of this cluster was,
    /// or it looks for its own member here. A sentence or two for an operator; empty if there is nothing to tell.
    /// </summary>
    public string AddressConflict => _network.AddressConflict;

    /// <summary>
    /// How many flushes its log has made for writes since the start: beside the writes of the same time, how well they
    /// share them.
    /// </summary>
    public long LogFlushes => _runtime.LogFlushes;

    /// <summary>
    /// What an operator should read of this start, a sentence each: a torn tail that was dropped, damage and what it
    /// cost. Empty if there is nothing.
    /// </summary>
    public IReadOnlyList<string> Notes => _runtime.Notes;

    /// <summary>
    /// Ends when the node can't go on, with the reason: it answers nobody from then on, end the process. Null when it
    /// has been stopped.
    /// </summary>
    public Task<Exception?> Failed => _runtime.Failed;

    /// <summary>
    /// Ends when the node has learned that it was removed from a group, by a leader's word or by asking around when it
    /// came back. In that group it idles from then on: it stands for nothing and answers for itself alone. If it was
    /// asked to stop when it was removed from the last of its groups, it stops.
    /// </summary>
    /// <remarks>
    /// It tells of the first group alone; <see cref="GroupStatus.Removed"/> tells of each. It never ends if the node
    /// isn't removed.
    /// </remarks>
    public Task<Removal> Removed => _removed.Task;

    /// <summary>
    /// What came of leaving at the stop, in a sentence; null if the node wasn't to leave or hasn't been stopped.
    /// </summary>
    public string? Parting => _leaving.Outcome;

    /// <summary>
    /// Starts a node on this machine's disk, clock and network. It ends once the node listens, and has joined if it's
    /// to; its state may still be restored then.
    /// </summary>
    /// <remarks>
    /// A start that failed has stopped what it began. The directory may have been born by then: the next start goes on
    /// from there.
    /// </remarks>
    /// <param name="options">What it's told.</param>
    /// <param name="machine">
    /// Makes the state machine of <see cref="DefaultGroup"/>, and one for each of <see cref="NodeOptions.Groups"/>.
    /// </param>
    /// <param name="cancellation">Gives the start up.</param>
    /// <exception cref="ArgumentException">
    /// An option is out of range, and the message says which; or the directory is empty, and the options neither found
    /// nor join.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// The directory is another's, newer than this program, or in use.
    /// </exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    /// <exception cref="DiskException">The disk doesn't let a file be opened.</exception>
    /// <exception cref="SnapshotException">
    /// The newest snapshot of a group is another cluster's or a newer program's.
    /// </exception>
    /// <exception cref="FoundingRefusedException">
    /// A cluster takes this address for one of its members. Nothing was written.
    /// </exception>
    /// <exception cref="IOException">
    /// The port is taken; nobody of the cluster to join answered, the node hasn't joined in time (<see
    /// cref="NodeOptions.JoinTimeout"/>), or was stopped while it joined; or the disk is so full that the end of the
    /// log can't be made safe, which freed space heals.
    /// </exception>
    /// <exception cref="GraftException">A founder couldn't write its own address into the log in time.</exception>
    /// <exception cref="InvalidOperationException">
    /// One of <see cref="NodeOptions.Groups"/> is to be joined and has no state machine.
    /// </exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public static Task<GraftNode> StartAsync(
        NodeOptions options, Func<IStateMachine> machine, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machine);
        return StartAsync(
            options, group => group == DefaultGroup || options.Groups.Contains(group) ? machine() : null, cancellation);
    }

    /// <summary>
    /// Starts a node on this machine's disk, clock and network, for a program with groups of several kinds, or with
    /// groups that are created later.
    /// </summary>
    /// <param name="options">What it's told.</param>
    /// <param name="machines">
    /// Makes the state machine of a group; null if this program has no such group. Called at the start, and later by
    /// whoever hears of a group first: one call at a time.
    /// </param>
    /// <param name="cancellation">Gives the start up.</param>
    /// <inheritdoc cref="StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)"/>
    public static Task<GraftNode> StartAsync(
        NodeOptions options, Func<GroupId, IStateMachine?> machines, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machines);
        options.Validate(hasDisk: false);
        var sockets = new SocketNetwork(new SocketNetworkOptions { Tls = options.Tls });
        if (options.Tls is not null)
        {
            // A certificate that can't be read fails the start, and not each handshake after it.
            _ = sockets.ReadServerAuthentication();
        }

        var seams = new NodeSeams
        {
            Disk = new FileDisk(options.DataDirectory!),
            Time = SuspendAwareTime.Instance,
            Seed = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
            Network = sockets,
            Guard = options.SecretFile is { } secret ? new SecretGuard(secret) : null,
        };
        return StartAsync(options, seams, machines, cancellation);
    }

    /// <summary>Starts a node on whatever it's given to stand on.</summary>
    /// <param name="options">What it's told.</param>
    /// <param name="seams">
    /// Its disk, clocks, network and seed. <see cref="NodeOptions.DataDirectory"/>,
    /// <see cref="NodeOptions.SecretFile"/> and <see cref="NodeOptions.Tls"/> aren't looked at.
    /// </param>
    /// <param name="machines">
    /// Makes the state machine of a group; null if this program has no such group. Called at the start, and later by
    /// whoever hears of a group first: one call at a time.
    /// </param>
    /// <param name="cancellation">Gives the start up.</param>
    /// <inheritdoc cref="StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)"/>
    public static Task<GraftNode> StartAsync(
        NodeOptions options, NodeSeams seams, Func<GroupId, IStateMachine?> machines,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(seams);
        ArgumentNullException.ThrowIfNull(machines);
        options.Validate(hasDisk: true);

        // Loops go on where they began. Begun on the caller's context, they would wait for a user interface's thread to
        // be idle.
        Task<GraftNode>? starting = null;
        new NodeScheduler(seams.Context).Start(() => starting = StartCoreAsync(options, seams, machines, cancellation));
        return starting!;
    }

    private static async Task<GraftNode> StartCoreAsync(
        NodeOptions options, NodeSeams seams, Func<GroupId, IStateMachine?> machines, CancellationToken cancellation)
    {
        var random = new SeededRandom(seams.Seed);
        bool isBorn = NodeRuntime.FindIdentity(seams.Disk) is null;
        NodeIdentity? birth = isBorn ? await NodeBirth.RunAsync(options, seams, random, cancellation) : null;
        NodeRuntime runtime = NodeRuntime.Open(
            seams, birth, $"process {Environment.ProcessId}", options.SegmentBytes, options.LogCacheBytes);
        GraftNode? node = null;
        try
        {
            var endpoint = new EndpointOptions
            {
                Node = runtime.Identity.Node,
                Incarnation = runtime.Incarnation,
                Listen = options.Listen,
                Advertised = options.Advertised,
                ClientConnectionsMax = options.ClientConnectionsMax,
                ReceivedBytesMax = options.ReceivedBytesMax,
                ElectionTimeout = options.ElectionTimeout,
                CountWrites = () => runtime.LogFlushes,

                // A ping is the beat of all groups that rest. One may be late before anybody doubts; each costs both
                // nodes a wake-up or two.
                PingInterval = options.ElectionTimeout * RestWatch.Beat,
                SilenceMax = options.ElectionTimeout * 1.5 > SilenceMin ? options.ElectionTimeout * 1.5 : SilenceMin,
            };
            runtime.Alarmed = options.OnAlarm;
            if (options.Logger is { } logger)
            {
                runtime.WriteTo(logger);
            }

            NodeNetwork network = new(runtime, endpoint, seams.Network, random.Fork(), runtime.Fail, seams.Guard);
            node = new GraftNode(runtime, network, options, seams);
            await node.RunAsync(machines, isBorn, cancellation);
            return node;
        }
        catch
        {
            await (node is null ? runtime.StopAsync() : node.DisposeAsync());
            if (runtime.Failed is { IsCompletedSuccessfully: true } failed && await failed is { } failure)
            {
                ExceptionDispatchInfo.Throw(failure);
            }

            throw;
        }
    }

    /// <summary>
    /// A group of this node. One that it has never heard of begins empty here, and waits for a leader.
    /// </summary>
    /// <param name="id">Which one.</param>
    /// <exception cref="ArgumentException">This program has no state machine for it, or it was deleted.</exception>
    public GraftGroup Group(GroupId id) =>
        Handle(_runtime.FindOrCreate(id) ?? throw new ArgumentException(
            $"{id} {(_runtime.IsDeleted(id) ? "was deleted" : "has no state machine on this node")}.", nameof(id)));

    /// <summary>The one group of a program that has only one: <see cref="DefaultGroup"/>.</summary>
    /// <exception cref="ArgumentException">This program has no state machine for it.</exception>
    public GraftGroup Group() => Group(DefaultGroup);

    /// <summary>
    /// Has <see cref="NodeSeams.Guard"/> judge again who is connected: whoever it wouldn't let in now is cut off. Waits
    /// for what they are in the middle of.
    /// </summary>
    public void JudgeAgain() => _network.Endpoint.JudgeAgain();

    /// <summary>
    /// The node and its groups in detail, in sentences too (<see cref="NodeStatus.Explain"/>). It asks no other node,
    /// and never fails.
    /// </summary>
    public async Task<NodeStatus> StatusAsync()
    {
        var groups = ImmutableArray.CreateBuilder<GroupStatus>();
        foreach (GroupActor group in _runtime.AllGroups())
        {
            groups.Add(await group.LookAsync());
        }

        return new NodeStatus
        {
            Node = Id,
            Cluster = Cluster,
            Address = _options.Advertised ?? Address,
            Failure = Failed.IsCompleted ? await Failed : null,
            Groups = groups.ToImmutable(),
        };
    }

    /// <summary>
    /// Has the cluster create a group, unless it has it. Its members are those of <see cref="DefaultGroup"/> by then,
    /// in the same parts.
    /// </summary>
    /// <remarks>
    /// <para>
    /// It's agreed on in the log of <see cref="DefaultGroup"/>, so any number of nodes may ask for it at a time, and
    /// again: it's created once. A member that is away begins when it's back. One whose program has no state machine
    /// for the group counts as away. Who joins the cluster later joins the group by itself, within seconds; one that is
    /// to wait for that at its start, or joins as a witness, names it in <see cref="NodeOptions.Groups"/>.
    /// </para>
    /// <para>Writes and reads wait for its first leader, as for any other.</para>
    /// </remarks>
    /// <param name="id">Which one.</param>
    /// <param name="timeout">How long the whole call may take; the default if zero.</param>
    /// <param name="cancellation">Ends the wait, not the creation.</param>
    /// <returns>This node's side of it.</returns>
    /// <exception cref="ArgumentException">This program has no state machine for it.</exception>
    /// <exception cref="RejectedException">
    /// It wasn't created: there was one, which was deleted (<see cref="RejectReason.NoSuchGroup"/>); or no leader took
    /// it in time; or the members were changing all the time.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">It may have been created or not. Asking again is safe.</exception>
    /// <exception cref="ReadFailedException">It was created, and this node hasn't heard of it in time.</exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public Task<GraftGroup> CreateGroupAsync(
        GroupId id, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        _groupRequests.CreateAsync(id, timeout, cancellation);

    /// <summary>
    /// Has the cluster delete a group, with all that it holds, on every node. Its id can't be used again.
    /// </summary>
    /// <remarks>
    /// <para>
    /// It's agreed on in the log of <see cref="DefaultGroup"/>. Each member ends its side as it hears of it: calls of
    /// the group are refused there, its state machine is disposed of, and its log and snapshots go. One that is away
    /// does so when it's back. What was written to the group in the meantime goes with it.
    /// </para>
    /// <para>What an <see cref="IDiskStateMachine"/> has on a disk of its own is its program's to delete.</para>
    /// </remarks>
    /// <param name="id">Which one; any but <see cref="DefaultGroup"/>.</param>
    /// <param name="timeout">How long the whole call may take; the default if zero.</param>
    /// <param name="cancellation">Ends the wait, not the deletion.</param>
    /// <exception cref="ArgumentException">It's the first group, whose log says which others there are.</exception>
    /// <exception cref="RejectedException">
    /// Nothing was deleted: there never was such a group (<see cref="RejectReason.NoSuchGroup"/>), or no leader took it
    /// in time.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">It may have been deleted or not. Asking again is safe.</exception>
    /// <exception cref="ReadFailedException">It was deleted, and this node hasn't heard of it in time.</exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public Task DeleteGroupAsync(GroupId id, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        _groupRequests.DeleteAsync(id, timeout, cancellation);

    /// <summary>
    /// Takes this node out of all its groups; it stays up, and idles. A leader hands leadership over first.
    /// </summary>
    /// <param name="timeout">How long it may take, in all groups at once.</param>
    /// <exception cref="MembershipRefusedException">
    /// It can't go from some group, though it has left those that it could; the message says why. The last voter never
    /// can.
    /// </exception>
    /// <exception cref="RejectedException">No leader took the change in time, of some group.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have been begun, in some group.</exception>
    public async Task LeaveAsync(TimeSpan timeout)
    {
        foreach ((GroupId _, GraftException? failure) in await _leaving.LeaveAllAsync(timeout))
        {
            if (failure is not null)
            {
                ExceptionDispatchInfo.Throw(failure);
            }
        }
    }

    /// <summary>
    /// Asks each member of a group what it knows itself, all at the same time. That takes neither a leader nor a
    /// quorum.
    /// </summary>
    /// <param name="id">The group.</param>
    /// <param name="patience">How long each may take; above zero.</param>
    /// <param name="cancellation">The asker gives up.</param>
    /// <returns>
    /// A report of each member that this node knows of, in the order of the configuration. One that didn't answer is in
    /// it, with the reason.
    /// </returns>
    /// <exception cref="ArgumentException">
    /// This program has no state machine for the group, or it was deleted.
    /// </exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public async Task<IReadOnlyList<MemberReport>> AskMembersAsync(
        GroupId id, TimeSpan patience, CancellationToken cancellation = default) =>
        await _reports.AskAsync(id, Group(id).Members, patience, cancellation);

    /// <summary>
    /// Tells the programs of the other members something (<see cref="NodeSeams.Told"/>). It works without a leader, and
    /// nobody keeps it for a member that is down.
    /// </summary>
    /// <param name="what">Whatever the programs know.</param>
    /// <param name="patience">How long each may take; above zero.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <returns>How many have taken it.</returns>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    internal Task<int> TellMembersAsync(
        ReadOnlyMemory<byte> what, TimeSpan patience, CancellationToken cancellation = default) =>
        _reports.TellAsync(DefaultGroup, Group().Members, what, patience, cancellation);

    /// <summary>
    /// Stops the node: leaves if it's to (<see cref="NodeOptions.LeaveOnStop"/>), hands leadership over, ends what is
    /// under way, closes the log in order.
    /// </summary>
    /// <remarks>
    /// Called again, it waits for the first call. Writes that are in the log are waited for, a second at most; those
    /// that aren't decided by then end as unknown. A disk that fails meanwhile throws nothing here: what was
    /// acknowledged was durable before. Whatever it throws is a bug, and the directory is let go of all the same.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _stopped, ended.Task, null) is { } stopping)
        {
            await stopping;
            return;
        }

        try
        {
            await StopAsync();
        }
        finally
        {
            ended.TrySetResult();
        }
    }

    // Whatever goes wrong on the way, the directory is let go of.
    private async Task StopAsync()
    {
        try
        {
            await PartAsync();
        }
        finally
        {
            try
            {
                await _runtime.StopGroupsAsync();
            }
            finally
            {
                try
                {
                    await _network.DisposeAsync();
                }
                finally
                {
                    await _runtime.StopAsync();
                }
            }
        }
    }

    private async Task PartAsync()
    {
        CancelWork();
        await _upkeep.EndAsync();

        // A start that has failed is no stop: the node comes back as the member that it was.
        if (_options.LeaveOnStop && _isUp)
        {
            await _leaving.TryLeaveAsync(_options.LeaveTimeout);
        }

        _network.Endpoint.Drain();
        await _leaving.HandOverAsync();
    }

    // As long as anything of it answers pings, those who rest under its leaders wait for them.
    private void OnOver()
    {
        CancelWork();
        _runtime.Scheduler.Start(() => _ = _network.DisposeAsync().AsTask());
    }

    // In a method of its own, because in an asynchronous one the analyzers ask for CancelAsync, which leaves the
    // context.
    private void CancelWork() => _stopping.Cancel();

    private async Task RunAsync(Func<GroupId, IStateMachine?> machines, bool isBorn, CancellationToken cancellation)
    {
        var settings = new GroupSettings
        {
            DefaultTimeout = _options.DefaultTimeout,
            CommandBytesMax = _options.CommandBytesMax,
            SnapshotLogBytes = _options.SnapshotLogBytes,
            TrailingEntries = _options.TrailingEntries,
            CompareInterval = _options.CompareInterval,
            ClockBound = _options.ClockBound,
            OutagePatience = _options.OutagePatience,
        };

        _entry.Found();
        _runtime.Removed = OnRemoved;
        _runtime.Start(
            _network,
            group => machines(group) is { } machine
                ? new GroupSetup { Machine = machine, Settings = settings, ElectionTimeout = _options.ElectionTimeout }
                : null,
            (group, write) => _runtime.Scheduler.Start(() => _ = _forwarder.ForwardAsync(group, write)),
            _addresses.Learn, _options.EntryMemoryMax);
        _removals.Recall();
        await _network.StartAsync(
            new CallService(_runtime, _leaderRequests, _network.Guard, _reports.Vitals, _reports.Told), cancellation);
        _runtime.Events?.Call(Id, _addresses.Announced);
        GroupActor? own = _runtime.FindOrCreate(DefaultGroup);
        _upkeep.SettleGroups();
        GroupActor[] missing = await _entry.RunAsync(own, isBorn, cancellation);
        await _network.JudgedAsync();
        if (Failed is { IsCompletedSuccessfully: true } failed && await failed is OutdatedDirectoryException outdated)
        {
            ExceptionDispatchInfo.Throw(outdated);
        }

        _isUp = true;
        _upkeep.Begin(missing);
    }

    private GraftGroup Handle(GroupActor group) => new(group, _leaderRequests, _runtime.Clock.Time);

    // In the turn of the group that it was removed from.
    private void OnRemoved(Removal removal)
    {
        bool isGone = _removals.Add(removal);
        _removed.TrySetResult(removal);
        if (removal.ShallStop && isGone)
        {
            _runtime.Scheduler.Start(() => _ = StopSoonAsync());
        }
    }

    private async Task StopSoonAsync()
    {
        await Task.Delay(StopDelay, _runtime.Clock.Time, CancellationToken.None);
        await DisposeAsync();
    }
}
