using System.Runtime.ExceptionServices;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A Raft node, which hosts any number of groups on one log and one port.</summary>
/// <remarks>
/// <para>
/// A node's identity is tied to the data directory, which is initialized with a random node ID and the cluster's ID. A
/// node whose disk is wiped is a different node. The address is not part of the identity and may change.
/// </para>
/// <para>
/// To stop the node, dispose it. The node then transfers leadership, completes pending requests and closes the log
/// cleanly.
/// </para>
/// <para>This class is thread-safe.</para>
/// </remarks>
public sealed partial class GraftNode : IAsyncDisposable
{
    /// <summary>The ID of the default group, which is the only group in most applications.</summary>
    public static readonly GroupId DefaultGroup = GroupRegistry.First;

    // A connection that is silent for longer than this is closed, unless the election timeout calls for a longer limit.
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(3);

    // The delay before a removed node stops. Long enough to respond to the stop request.
    private static readonly TimeSpan StopDelay = TimeSpan.FromMilliseconds(200);

    private readonly NodeRuntime _runtime;
    private readonly NodeNetwork _network;
    private readonly NodeOptions _options;
    private readonly INetwork _transport;
    private readonly Forwarder _forwarder;
    private readonly LeaderRequests _leaderRequests;
    private readonly MemberReports _reports;
    private readonly ICallRouter? _router;
    private readonly bool _managesGroups;
    private readonly NodeAddresses _addresses;
    private readonly GroupRequests _groupRequests;
    private readonly NodeRemovals _removals;
    private readonly ClusterJoiner _joiner;
    private readonly NodeMaintenance _maintenance;
    private readonly Leaving _leaving;
    private readonly LeaderPlacement _priorities;
    private readonly TaskCompletionSource<Removal> _removed = new(TaskCreationOptions.RunContinuationsAsynchronously);

#pragma warning disable CA2213 // No timer or wait handle to dispose, and a node may fail during shutdown.
    private readonly CancellationTokenSource _stopping = new();
#pragma warning restore CA2213
    private Task? _stopped;
    private bool _isUp;
    private volatile bool _isStopRequested;

    private GraftNode(
        NodeRuntime runtime,
        NodeNetwork network,
        NodeOptions options,
        NodeSeams seams,
        string? defaultName,
        bool isNewNode
    )
    {
        (_runtime, _network, _options, _transport) = (runtime, network, options, seams.Network);
        _forwarder = new Forwarder(network.Endpoint, runtime.Identity.Node, runtime.Clock);
        _leaderRequests = new LeaderRequests(_forwarder, network.Endpoint, runtime.Clock)
        {
            DefaultTimeout = options.DefaultTimeout,
            Writes = new WriteScheduler(seams.Turns, seams.GroupTurns),
            Transfers = new LeadershipTransfers(runtime, options.DependentGroup),
            HasNamedGroups = () => runtime.Registry.Live.Any(),
            Dependent = new DependentGroupGuard(runtime, options.DependentGroup),
        };
        CancellationToken stopping = _stopping.Token;
        _addresses = new NodeAddresses(runtime, network, options, _leaderRequests) { DefaultName = defaultName };
        Members = new ClusterMembership(runtime, network.Endpoint, _leaderRequests, options.DependentGroup, stopping);
        _leaderRequests.ChangeAllGroups = Members.ServeAsync;
        _priorities = new LeaderPlacement(runtime, network.Endpoint, options);
        Results = new ResultComparison(runtime, network.Endpoint, stopping);
        var files = new FileFacts(runtime, options, seams);
        _reports = new MemberReports(runtime, network, _transport, (seams.Disk as FileDisk)?.Root, seams.Vitals)
        {
            OnNotification = seams.Told,
            OwnName = () => Name,
            Supplement = vitals =>
                files.AddAsync(
                    _maintenance!.Startup.Describe(Members.Describe(_priorities.Describe(Results.Describe(vitals))))
                ),
        };
        var steps = StartupSteps.Of(runtime, network, options, _addresses, Handle, AskPeersAsync, isNewNode, stopping);
        _groupRequests = new(runtime, Group, options.DefaultTimeout, steps.Readiness.Declared.CheckHostsAsync);
        var joins = new GroupJoins(runtime, network, _addresses, options, _transport, Handle, stopping)
        {
            Predecessors = steps.Predecessors,
            Promotion = steps.Readiness.Promotion,
        };
        _removals = new NodeRemovals(runtime, seams.Disk);
        (_router, _managesGroups) = (seams.Router, seams.ManagesGroups);
        var search = new RemovalSearch(runtime, network, _addresses, joins, options.HasSeeds, stopping);
        _maintenance = new NodeMaintenance(
            runtime,
            network,
            _addresses,
            _removals,
            search,
            joins,
            _groupRequests,
            _priorities,
            Members,
            options,
            stopping
        )
        {
            Startup = steps,
            Results = Results,
            Unlisted = new UnlistedMembers(runtime, Members, joins, options.PeerList, AskPeersAsync, stopping),
        };
        _joiner = new ClusterJoiner(runtime, _addresses, _groupRequests, joins, search, _maintenance, options);
        _leaving = new Leaving(runtime, _leaderRequests, Members, options.DependentGroup);
        var members = new MemberWatch(
            timeout => AskMembersAsync(DefaultGroup, timeout, CancellationToken.None),
            AskPeersAsync,
            runtime.Clock.Time
        );
        Health = new HealthMonitor(
            runtime,
            new FactCollector(runtime, _leaderRequests, options.DependentGroup),
            members
        );
        runtime.Meters.Health.Read = () => Health.Latest?.Health;
        runtime.Meters.PriorityOf = _priorities.StateOf;
        runtime.Meters.CertificateTime = () =>
            CertificateExpires - DateTimeOffset.UnixEpoch.AddTicks(runtime.Clock.WallTicks);
        runtime.Callbacks.GroupDeleted += _forwarder.Forget;
        runtime.Callbacks.GroupDeleted += _addresses.Forget;
        runtime.Callbacks.Failed = OnOver;
    }

    internal NodeRuntime Runtime => _runtime;

    internal NamedGroups NamedGroups => field ??= new NamedGroups(_runtime, _groupRequests, Handle);

    internal HealthMonitor Health { get; }

    internal ResultComparison Results { get; }

    /// <summary>Returns <see cref="NodeOptions.DependentGroup"/>, if that group exists on this node.</summary>
    internal GraftGroup? FindDependentGroup() =>
        _options.DependentGroup is { } id && _runtime.Find(id) is { } group ? Handle(group) : null;

    internal NodeNetwork NodeNetwork => _network;

    /// <inheritdoc cref="NodeStatus.StartupPending"/>
    internal string? StartupPending => _maintenance.Startup.Readiness.Pending;

    /// <inheritdoc cref="NodeAddresses.Name"/>
    internal string? Name => _addresses.Name;

    /// <summary>
    /// Gets the node's ID, which is generated randomly when the data directory is initialized and never changes.
    /// </summary>
    public NodeId Id => _runtime.Identity.Node;

    /// <summary>Gets the ID of the cluster that the data directory permanently belongs to.</summary>
    public ClusterId Cluster => _runtime.Identity.Cluster;

    /// <summary>
    /// Gets the address that the node listens on, including the port chosen by the system if
    /// <see cref="NodeOptions.Listen"/> did not specify one.
    /// </summary>
    public NodeAddress Address => _network.Endpoint.ListenAddress;

    /// <summary>Gets how the node entered the cluster at this start.</summary>
    public NodeOrigin Origin => _joiner.Origin;

    /// <summary>
    /// Gets the expiration time of this node's certificate, or of the last trusted certificate authority to expire if
    /// that is earlier. Null if the node uses no certificates.
    /// </summary>
    public DateTimeOffset? CertificateExpires => _transport.CertificateExpires;

    /// <summary>
    /// Gets a message for operators if another cluster uses one of this cluster's addresses: either a node of the other
    /// cluster responds at a member's address, or the other cluster expects a member at this node's address. Empty if
    /// there is no conflict.
    /// </summary>
    public string AddressConflict => _network.AddressConflict;

    /// <summary>
    /// Gets the number of fsyncs that the log has performed for writes since the node started. Compare this with the
    /// number of writes in the same period to see how well writes are batched.
    /// </summary>
    public long LogFlushes => _runtime.LogFlushes;

    /// <summary>
    /// Gets messages for operators about this start, such as a torn log tail that was dropped, or corruption and the
    /// resulting data loss. Empty if there is nothing to report.
    /// </summary>
    public IReadOnlyList<string> Notes => _runtime.Notes;

    /// <summary>
    /// Gets a task that completes with the exception if the node fails permanently, or with null when the node is
    /// stopped. A failed node serves no more requests, so exit the process.
    /// </summary>
    public Task<Exception?> Failed => _runtime.Failed;

    /// <summary>
    /// Gets a task that completes when the node learns that it was removed from a group, either from a leader or by
    /// querying other nodes after a restart. The node is then idle in that group, does not campaign, and serves only
    /// local requests. If the removal from the node's last group included a stop request, the node stops.
    /// </summary>
    /// <remarks>
    /// The task reports only the first removal, and never completes if the node is not removed.
    /// <see cref="GroupStatus.Removed"/> reports the removal from each group.
    /// </remarks>
    public Task<Removal> Removed => _removed.Task;

    /// <summary>
    /// Gets a message that describes the outcome of leaving the cluster at shutdown. Null if the node was not
    /// configured to leave or has not been stopped.
    /// </summary>
    public string? Parting => _leaving.Outcome;

    /// <summary>
    /// Returns one of this node's groups. A group that the node doesn't know yet starts empty and waits for a leader.
    /// </summary>
    /// <param name="id">The group's ID.</param>
    /// <exception cref="ArgumentException">
    /// This application has no state machine for the group, or the group was deleted.
    /// </exception>
    public GraftGroup Group(GroupId id) =>
        Handle(
            _runtime.FindOrCreate(id)
                ?? throw new ArgumentException(
                    $"{id} {(_runtime.IsDeleted(id) ? "was deleted" : "has no state machine on this node")}.",
                    nameof(id)
                )
        );

    /// <summary>Returns the default group (<see cref="DefaultGroup"/>).</summary>
    /// <exception cref="ArgumentException">This application has no state machine for the group.</exception>
    public GraftGroup Group() => Group(DefaultGroup);

    /// <summary>
    /// Reauthorizes all inbound connections with <see cref="NodeSeams.Guard"/>, and closes those that the guard no
    /// longer accepts. After this method returns, no further messages from the closed connections are delivered.
    /// </summary>
    public void JudgeAgain() => _network.Endpoint.JudgeAgain();

    /// <summary>
    /// Returns the detailed status of the node and its groups, which is also available as text
    /// (<see cref="NodeStatus.Explain"/>). Does not contact other nodes, and never fails.
    /// </summary>
    public async Task<NodeStatus> StatusAsync()
    {
        CallerContext.Leave();
        GroupActor[] actors = _runtime.AllGroups();
        GroupStatus[] groups = await ContextTasks.WhenAllAsync(
            actors.Select(static each => each.GetGroupStatusAsync())
        );
        return new NodeStatus
        {
            Node = Id,
            Cluster = Cluster,
            Address = _options.Advertised ?? Address,
            Failure = Failed.IsCompleted ? await Failed : null,
            Groups = [.. groups],
            IsDraining = _runtime.Fitness.IsDraining,
            LeadsCluster = _runtime.Find(DefaultGroup) is { View.Role: Role.Leader },
            StartupPending = StartupPending,
            PendingMembershipChange = Members.Pending,
        };
    }

    /// <summary>
    /// Creates a group in the cluster, unless the group already exists. The initial members and their roles are those
    /// of <see cref="DefaultGroup"/> at that time.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The creation is recorded in the log of <see cref="DefaultGroup"/>, so the group is created only once, even if
    /// several nodes call this method concurrently or repeatedly. An offline member starts the group after coming back
    /// online. A member whose application has no state machine for the group counts as offline. A node that joins the
    /// cluster later joins the group automatically within seconds. To wait for that at startup, or to join as a
    /// witness, the node must list the group in <see cref="NodeOptions.Groups"/>.
    /// </para>
    /// <para>Writes and reads wait for the group's first leader, as they do during any election.</para>
    /// </remarks>
    /// <param name="id">The group's ID.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the creation.</param>
    /// <returns>The group on this node.</returns>
    /// <exception cref="ArgumentException">This application has no state machine for the group.</exception>
    /// <exception cref="RejectedException">
    /// The group was not created: a group with this ID was deleted (<see cref="RejectReason.NoSuchGroup"/>), no leader
    /// accepted the request in time, the membership kept changing, or too few voters host a declared group yet.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The group may or may not have been created. Retrying is safe.
    /// </exception>
    /// <exception cref="ReadFailedException">
    /// The group was created, but this node did not apply the creation in time.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public Task<GraftGroup> CreateGroupAsync(
        GroupId id,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    ) => _groupRequests.CreateAsync(id, timeout, cancellation);

    /// <summary>Deletes a group and all of its data on every node. The group's ID cannot be reused.</summary>
    /// <remarks>
    /// <para>
    /// The deletion is recorded in the log of <see cref="DefaultGroup"/>. A member that applies the deletion rejects
    /// further calls to the group, disposes the group's state machine, and deletes the group's log and snapshots. An
    /// offline member does so after coming back online. Anything written to the group in the meantime is deleted too.
    /// </para>
    /// <para>
    /// The application must delete any data that an <see cref="IDiskStateMachine"/> keeps in its own storage.
    /// </para>
    /// </remarks>
    /// <param name="id">The group's ID. Must not be <see cref="DefaultGroup"/>.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the deletion.</param>
    /// <exception cref="ArgumentException">
    /// The ID is that of the default group, whose log lists the other groups.
    /// </exception>
    /// <exception cref="RejectedException">
    /// Nothing was deleted: the group never existed (<see cref="RejectReason.NoSuchGroup"/>), or no leader accepted the
    /// request in time.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The group may or may not have been deleted. Retrying is safe.
    /// </exception>
    /// <exception cref="ReadFailedException">
    /// The group was deleted, but this node did not apply the deletion in time.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public Task DeleteGroupAsync(GroupId id, TimeSpan timeout = default, CancellationToken cancellation = default) =>
        _groupRequests.DeleteAsync(id, timeout, cancellation);

    /// <summary>
    /// Removes this node from all of its groups. The node keeps running, but is idle. A leader transfers leadership
    /// first.
    /// </summary>
    /// <param name="timeout">The timeout, which applies to all groups concurrently.</param>
    /// <exception cref="MembershipRefusedException">
    /// The node cannot leave at least one group, and the message gives the reason. The node has left the other groups
    /// where possible. The last voter can never leave.
    /// </exception>
    /// <exception cref="RejectedException">In at least one group, no leader accepted the change in time.</exception>
    /// <exception cref="UnknownOutcomeException">In at least one group, the change may have been started.</exception>
    public async Task LeaveAsync(TimeSpan timeout)
    {
        CallerContext.Leave();
        foreach ((GroupId _, GraftException? failure) in await _leaving.LeaveAllAsync(timeout))
        {
            if (failure is not null)
            {
                ExceptionDispatchInfo.Throw(failure);
            }
        }
    }

    /// <summary>
    /// Queries all members of a group concurrently for their own view of the group. Needs neither a leader nor a
    /// quorum.
    /// </summary>
    /// <param name="id">The group.</param>
    /// <param name="patience">The timeout for each member. Must be positive.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    /// <returns>
    /// A report for each member that this node knows of, in configuration order. The report of a member that did not
    /// respond contains the reason.
    /// </returns>
    /// <exception cref="ArgumentException">
    /// This application has no state machine for the group, or the group was deleted.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public async Task<IReadOnlyList<MemberReport>> AskMembersAsync(
        GroupId id,
        TimeSpan patience,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return await _reports.QueryAsync(id, Group(id).Members.Members, patience, cancellation);
    }

    /// <summary>Like <see cref="AskMembersAsync"/> for the default group, but without this node's report.</summary>
    internal Task<MemberReport[]> AskPeersAsync(TimeSpan timeout) =>
        _reports.QueryAsync(
            DefaultGroup,
            Array.FindAll(Group().Members.Members.ToArray(), member => member.Id != Id),
            timeout,
            CancellationToken.None
        );

    /// <summary>
    /// Sends a notification to the applications on the other members (<see cref="NodeSeams.Told"/>). Works without a
    /// leader. The notification is not stored for members that are down.
    /// </summary>
    /// <param name="payload">An application-defined payload.</param>
    /// <param name="timeout">The timeout for each member. Must be positive.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <returns>The number of members that accepted the notification.</returns>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    internal Task<int> NotifyMembersAsync(
        ReadOnlyMemory<byte> payload,
        TimeSpan timeout,
        CancellationToken cancellation = default
    ) => _reports.NotifyAsync(DefaultGroup, Group().Members, payload, timeout, cancellation);

    /// <summary>
    /// Stops the node. The node leaves the cluster if configured to (<see cref="NodeOptions.LeaveOnStop"/>), transfers
    /// leadership, finishes pending work and closes the log cleanly.
    /// </summary>
    /// <remarks>
    /// Repeated calls wait for the first one. The node waits up to one second for writes that are already in the log;
    /// those still undecided then fail with an unknown outcome. A disk failure during shutdown does not throw here,
    /// because acknowledged writes were already durable. Any exception from this method is a bug, and the data
    /// directory is released regardless.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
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

    // Release the directory even if an earlier step fails.
    private async Task StopAsync()
    {
        try
        {
            await LeaveOrHandOverAsync();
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

    private async Task LeaveOrHandOverAsync()
    {
        BeginDraining();
        CancelWork();
        await _maintenance.EndAsync();
        await _leaving.DrainTransactionsAsync();

        // Don't leave after a failed start: the node should come back as the same member.
        if (_options.LeaveOnStop && _isUp)
        {
            await _leaving.TryLeaveAsync(_options.LeaveTimeout);
        }

        _network.Endpoint.Drain();
        await _leaving.HandOverAsync();
    }

    // Close the network when the node fails. As long as this node responds to pings, the quiesced followers of the
    // groups that it leads don't start an election.
    private void OnOver()
    {
        CancelWork();
        _runtime.Scheduler.Start(() => _ = _network.DisposeAsync().AsTask());
    }

    // A separate method, because in an async method the analyzers require CancelAsync, which runs the callbacks outside
    // the node's scheduling context.
    private void CancelWork() => _stopping.Cancel();

    private async Task RunAsync(
        Func<GroupId, IStateMachine?> machines,
        bool isNewNode,
        string restoredFrom,
        CancellationToken cancellation
    )
    {
        var settings = new GroupSettings
        {
            DefaultTimeout = _options.DefaultTimeout,
            CommandBytesMax = _options.CommandBytesMax,
            ContractBytesMax = _options.CommandBytesLimit,
            SnapshotLogBytes = _options.SnapshotLogBytes,
            TrailingEntries = _options.TrailingEntries,
            CompareInterval = _options.CompareInterval,
            CompareResults = _options.CompareResults,
            ClockBound = _options.ClockBound,
            Formation = _maintenance.Startup.Formation is { IsForming: true } formation ? formation : null,
            OutageTimeout = _options.OutagePatience,
            Successors = _options.DependentGroup is { } dependent ? new SuccessorRanks(dependent) : null,
            Elections = _options.DependentGroup is { } id ? new LinkedElections(id, _options.ElectionTimeout) : null,
        };

        _joiner.Bootstrap();
        _runtime.Callbacks.Removed = OnRemoved;
        _runtime.Start(
            _network,
            group =>
                machines(group) is { } machine
                    ? new GroupSetup
                    {
                        Machine = machine,
                        Settings = settings,
                        ElectionTimeout = _options.ElectionTimeout,
                    }
                    : null,
            (group, write) => _runtime.Scheduler.Start(() => _ = _forwarder.ForwardAsync(group, write)),
            _addresses.Learn,
            _options.EntryMemoryMax,
            _options.HeapHasRoom
        );
        _removals.Recall();
        GroupActor[] unconfirmed = _runtime.HoldRestoredGroups();
        await _network.StartAsync(
            new CallService(_runtime, _leaderRequests, _network.Guard, _reports.DescribeAsync, _reports.OnNotification)
            {
                Profile = _priorities.ProfileOf,
                YieldLeadership = _priorities.YieldAsync,
                RelayVitals = _reports.RelayAsync,
                CompareResults = Results.Serve,
                ChangeAllGroups = Members.ChangeAsync,
                MayHaveNamedGroups = Members.MayHaveNamedGroupsAsync,
                Router = _router,
                ManagesGroups = _managesGroups,
                Backups = _options.HasDatabaseBackup
                    ? null
                    : new BackupService(_runtime, _stopping.Token) { RestoredFrom = restoredFrom },
            },
            cancellation
        );
        _runtime.Events?.SetName(Id, _addresses.Announced);
        _runtime.Events?.FoundAtStartup(Notes);
        GroupActor? own = _runtime.FindOrCreate(DefaultGroup);
        _maintenance.SettleGroups(unconfirmed);
        GroupActor[] missing = await _joiner.RunAsync(own, isNewNode, cancellation);
        await _network.HandshakesDoneAsync(cancellation);
        if (Failed is { IsCompletedSuccessfully: true } failed && await failed is OutdatedDirectoryException outdated)
        {
            ExceptionDispatchInfo.Throw(outdated);
        }

        _isUp = true;
        _maintenance.Begin(missing);

        // A simulation's messages must not depend on whether the process has a metrics listener.
        if (!_runtime.Scheduler.IsSimulated)
        {
            _ = _runtime.RunUntilStopAsync(() => Health.RunAsync(_stopping.Token));
        }
    }

    private GraftGroup Handle(GroupActor group) => new(group, _leaderRequests, _runtime);

    // Called by the actor of the group that the node was removed from.
    private void OnRemoved(Removal removal)
    {
        // The dependent group can report before or after the default group, which alone says whether to stop.
        bool isDependent = removal.Group == _options.DependentGroup;
        if (removal.Group == DefaultGroup)
        {
            _isStopRequested = removal.ShallStop;
        }

        bool hasLeftAllGroups = _removals.Add(removal);
        if (!isDependent)
        {
            _removed.TrySetResult(removal);
        }

        if (hasLeftAllGroups && (isDependent ? _isStopRequested : removal.ShallStop))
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
