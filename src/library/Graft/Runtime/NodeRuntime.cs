using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>The parts of a node other than the network: the log, snapshots, clock and groups.</summary>
internal sealed partial class NodeRuntime : INodeFailure
{
    // Marks a group that may have lost an unknown range of entries to log corruption.
    private static readonly LostEntries Unknown = new(null);

    // A group's bootstrap entry. A group with only this entry has never run.
    private static readonly EntryId BootstrapEntry = new(new Term(1), new LogIndex(1));

    // Long enough for leaders to send their final leadership transfer messages.
    private static readonly TimeSpan HandoverDelay = TimeSpan.FromSeconds(1);

    private readonly NodeSeams _seams;
    private readonly WriteAheadLog _log;
    private readonly SeededRandom _random;
    private readonly Lock _gate = new();

    // Selects a different random stream from the one that the groups use.
    private const ulong StartSalt = 0x7374617274;

    // Lock order: acquire before _gate, never while holding _gate.
    private readonly Lock _creationGate = new();
    private readonly List<string> _notes = [];
    private readonly SortedDictionary<GroupId, RestoredState> _bootstrapped = [];
    private readonly SortedDictionary<GroupId, GroupActor> _groups = [];
    private readonly TaskCompletionSource<Exception?> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GroupServices? _services;
    private Func<GroupId, GroupSetup?>? _setup;

    private NodeRuntime(
        NodeSeams seams,
        NodeIdentity identity,
        WriteAheadLog log,
        int entryBytesMax,
        SnapshotStore snapshots
    )
    {
        (Identity, _seams, _log, EntryBytesMax, Snapshots) = (identity, seams, log, entryBytesMax, snapshots);
        _random = new SeededRandom(seams.Seed);
        Scheduler = new NodeScheduler(seams.Context);
        Clock = new NodeClock(seams.Time);
        Flushes = new FlushWatch(seams.Time) { Told = OnFlushed, Stepped = OnLogStepped };
        Fitness = new NodeFitness(this);
        Meters = new NodeMeters(identity.Node, seams.Meters);
        NodeGauges.AddTo(Meters, AllGroups);
        _notes.AddRange(log.Recovery.Notes);
        _catalog = new GroupCatalog(log.Recovery.MayLackGroups, log.Recovery.Groups.Select(static each => each.Id));
        if (!Clock.CountsSuspend)
        {
            _notes.Add(
                "The system's monotonic clock stops while the machine is suspended, so lease reads and "
                    + "bounded-staleness reads are confirmed by a quorum instead."
            );
        }
    }

    internal NodeIdentity Identity { get; }

    internal Incarnation Incarnation => _log.Incarnation;

    internal long LogBytes => _log.UsedBytes;

    /// <summary>A nonzero number that distinguishes this start of the node from others.</summary>
    internal ulong StartNumber => new SeededRandom(_seams.Seed ^ StartSalt).NextUInt64() | 1;

    /// <summary>The log's last batch at startup, and the last durable batch now.</summary>
    internal LogExtent LogExtent => new(_log.FoundBatch, _log.DurableBatch);

    internal IDisk Disk => _seams.Disk;

    internal NodeScheduler Scheduler { get; }

    internal NodeClock Clock { get; }

    internal SnapshotStore Snapshots { get; }

    /// <summary>The maximum entry size of this node's log.</summary>
    internal int EntryBytesMax { get; }

    /// <summary>Measures the log's fsync latency.</summary>
    internal FlushWatch Flushes { get; }

    internal NodeFitness Fitness { get; }

    internal NodeMeters Meters { get; }

    /// <summary>Writes events to the host's logger. Null without a logger.</summary>
    internal NodeEvents? Events { get; private set; }

    internal NodeNameTable Names { get; } = new();

    /// <inheritdoc cref="GroupRestore.IsSnapshotLost"/>
    internal bool IsSnapshotLost { get; private set; }

    internal BackgroundIoQueue Lane => _services!.Lane;

    internal QuiescedPeerMonitor? QuiescedPeers => _services?.Rest;

    internal long LogFlushes => _services?.Queue.Flushes ?? 0;

    /// <summary>
    /// Whether groups may be bootstrapped: the log has always been empty, or contains only bootstraps that were
    /// interrupted before any group was running.
    /// </summary>
    internal bool MayBootstrap =>
        !_log.Recovery.MayLackGroups
        && !_log.Recovery.IsDamaged
        && _bootstrapped.Count == 0
        && _log.Recovery.Groups.All(IsBootstrapOnly);

    /// <summary>Messages for operators about this start.</summary>
    internal ImmutableArray<string> Notes => [.. _notes];

    internal RuntimeCallbacks Callbacks { get; } = new();

    /// <summary>
    /// Completes with the exception if the node fails permanently, or with null when the node is stopped.
    /// </summary>
    internal Task<Exception?> Failed => _failed.Task;

    /// <summary>
    /// Returns the identity stored in a data directory, or null if none was stored yet or the identity was lost.
    /// </summary>
    /// <exception cref="DiskException">
    /// The directory cannot be read but may be intact, so must not be treated as empty and reinitialized.
    /// </exception>
    internal static NodeIdentity? FindIdentity(IDisk disk)
    {
        DirectoryListing found = LogTools.Describe(disk);
        return found is { Cluster: { } cluster, Node: { } node } ? new NodeIdentity(cluster, node)
            : found.Unreadable is { } failure ? throw failure
            : null;
    }

    /// <summary>Opens the data directory. An empty directory is initialized.</summary>
    /// <param name="seams">The node's dependencies.</param>
    /// <param name="newIdentity">The identity for an empty directory. An existing identity is left unchanged.</param>
    /// <param name="holder">A one-line description, shown to another process that finds the directory locked.</param>
    /// <param name="segmentBytes">The size of a log segment.</param>
    /// <param name="cacheBytes">How much of the log's tail is cached in memory.</param>
    /// <param name="electionTimeout">Recorded for <see cref="OutwaitLongerTimeoutAsync"/> in the next start.</param>
    /// <exception cref="StorageRefusedException">
    /// The directory belongs to another node, was written by a newer version, or is in use.
    /// </exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    internal static NodeRuntime Open(
        NodeSeams seams,
        NodeIdentity? newIdentity,
        string holder,
        long segmentBytes = 1 << 20,
        int cacheBytes = 1 << 20,
        TimeSpan electionTimeout = default
    )
    {
        NodeIdentity identity = FindIdentity(seams.Disk)
            ?? newIdentity
            ?? throw new ArgumentException(
                "The data directory is empty, so a node identity must be specified to initialize it.",
                nameof(newIdentity)
            );
        var options = new LogOptions
        {
            Cluster = identity.Cluster,
            Node = identity.Node,
            Holder = holder,
            SegmentBytes = segmentBytes,
            CacheBytes = cacheBytes,
            TestsDisk = true,
            ElectionTimeout = electionTimeout,

            // Use a separate random stream, because the node's ID comes from the same seed and is public.
            Salt = new SeededRandom(~seams.Seed).NextUInt64(),
        };
        var log = WriteAheadLog.Open(seams.Disk, options);
        try
        {
            var warnings = new List<SnapshotWarning>();
            SnapshotStore snapshots = SnapshotStore.Open(seams.Disk, identity.Cluster, warnings);
            var runtime = new NodeRuntime(seams, identity, log, options.MaxPayloadBytes, snapshots);
            runtime._notes.AddRange(warnings.Select(static warning => warning.ToString()));
            return runtime;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Waits for the time by which the election timeout is shorter than in the previous start. A leader may still rely
    /// on a promise that this node made for the longer timeout, and a restarted core waits only for the current one.
    /// Call before <see cref="Start"/>.
    /// </summary>
    internal async Task OutwaitLongerTimeoutAsync(TimeSpan electionTimeout, CancellationToken cancellationToken)
    {
        // Truncated, because the recorded timeout is rounded up.
        long remaining = (long)(_log.ElectionTimeout - electionTimeout).TotalMilliseconds;
        if (remaining > 0)
        {
            Events?.WaitsAfterShorterTimeout(TimeSpan.FromMilliseconds(remaining));
        }

        // Record each step, or a supervisor that kills slow starts would never see the node finish its wait.
        const long StepMilliseconds = 1000;
        for (; remaining > 0; remaining -= StepMilliseconds)
        {
            var step = TimeSpan.FromMilliseconds(Math.Min(remaining, StepMilliseconds));
            await Task.Delay(step, _seams.Time, cancellationToken);
            _log.RecordWait(step);
        }
    }

    // A node that joined has the same first entry, but with another node as the member.
    private bool IsBootstrapOnly(RecoveredGroup group) =>
        group.Last == BootstrapEntry
        && group.Start.At == EntryId.Zero
        && group.Memberships is [var (_, encoded)]
        && MembershipCodec.TryRead(encoded.Span, out Membership membership, out _)
        && membership.Members is [{ } only]
        && only.Id == Identity.Node;

    /// <summary>
    /// Bootstraps groups with this node as their only member, in one write. Groups already in the log are unchanged.
    /// Call before <see cref="Start"/>, and only if <see cref="MayBootstrap"/> is true.
    /// </summary>
    internal void Bootstrap(params IReadOnlyCollection<GroupId> ids)
    {
        RestoredState initial = RestoredState.Founding(Membership.Of([new Member(Identity.Node, MemberRole.Voter)]));
        (LogIndex _, Membership membership) = initial.Memberships[0];
        byte[] encoded = new byte[MembershipCodec.GetSize(membership)];
        MembershipCodec.Write(membership, encoded);
        var writes = new List<LogWrite>();
        foreach (GroupId id in ids.Where(id => !_log.Recovery.Groups.Any(group => group.Id == id)))
        {
            var write = new LogWrite();
            write.Begin(id);
            write.HardState = initial.HardState;
            write.Add(StoredEntry.Born(BootstrapEntry, EntryKind.Membership, encoded));
            writes.Add(write);
            _bootstrapped.Add(id, initial);
        }

        _log.MakeDurable(writes);
    }

    /// <summary>
    /// Starts the groups in the log and those just bootstrapped. Until then, the caller has exclusive use of the log.
    /// </summary>
    /// <param name="peers">The transport to other nodes.</param>
    /// <param name="setup">
    /// Returns a group's state machine and settings, or null if this application has no such group.
    /// </param>
    /// <param name="forward">Forwards a write to the current leader. Null disables forwarding.</param>
    /// <param name="addressLearned">Called when the log records a node's address.</param>
    /// <param name="entryMemoryMax">The maximum size of the entries that all groups together keep in memory.</param>
    /// <param name="heapHasRoom">See <see cref="EntryMemory.HeapHasRoom"/>.</param>
    internal void Start(
        IPeers peers,
        Func<GroupId, GroupSetup?> setup,
        Action<GroupActor, PendingWrite>? forward = null,
        Action<NodeId, string>? addressLearned = null,
        long entryMemoryMax = EntryMemory.DefaultBytesMax,
        Func<bool>? heapHasRoom = null
    )
    {
        Meters.LinkOf = peers.LinkOf;
        EnsureLogDurable();
        SortedDictionary<GroupId, RestoredState> restored = new(_bootstrapped);
        foreach (RecoveredGroup group in _log.Recovery.Groups)
        {
            var found = GroupRestore.Of(group.Id, group, Snapshots);
            if (found.First is { } first)
            {
                _log.MakeDurable(first);
            }

            _notes.AddRange(found.Notes);
            IsSnapshotLost |= found.IsSnapshotLost;
            restored.Add(group.Id, found.State);
        }

        var options = new LogWriterOptions
        {
            OnFailed = ReportStorage,
            Watch = Flushes,
            Tell = NotifyDurable,
        };
        var deadlines = new DeadlineQueue(Clock)
        {
            // A test's clock may jump, and the garbage collector's times would make a simulation nondeterministic.
            Fired =
                Scheduler.IsSimulated || Clock.Time is not SuspendAwareTime
                    ? null
                    : new PauseDetector(GC.GetTotalPauseDuration, ReportPause).OnTimer,
        };
        (Func<TimeSpan>, TimeProvider)? pace = _seams is { Context: not null, FlushTime: { } time }
            ? (time, _seams.Time)
            : null;
        var lane = new BackgroundIoQueue(Scheduler, this, "graft-disk")
        {
            Latency = _seams.ReadTime is { } read ? (read, _seams.Time) : pace,
        };
        Func<DiskCapacity>? measure = _seams.MeasureDisk ?? (_seams.Disk is FileDisk real ? real.Measure : null);
        var governor = new DiskGovernor(_log, measure, deadlines, lane, ScheduleAllGroups)
        {
            Checking = () => Files?.Check(new NodeVitals()),
            Watch = Fitness.Disk,
        };
        governor.ScheduleCheck();
        _services = new GroupServices
        {
            Scheduler = Scheduler,
            Failure = this,
            Names = Names,
            FindDatabase = FindDatabase,
            FindContract = FindContract,
            Deadlines = deadlines,
            Resumer =
                Scheduler.IsSimulated || Clock.Time is not SuspendAwareTime
                    ? null
                    : new CallerResumer(deadlines, NodeScheduler.PostContinuation),
            Rest = new QuiescedPeerMonitor(Scheduler, this, Clock, deadlines, peers),
            Pacer = new ElectionPacer(_seams.ActiveGroupsMax ?? ElectionPacer.CampaignsMax),
            Awake = new AwakeGroupCounter(_seams.ActiveGroupsMax ?? ElectionPacer.CampaignsMax),
            Disk = governor,
            Queue = Scheduler.IsSimulated
                ? new SimulatedLogQueue(_log, options, Scheduler, this, deadlines)
                {
                    Latency = pace,
                    DiskCalls = _seams.DiskCalls,
                }
                : new ThreadLogQueue(_log, options),
            Flushes = Flushes,
            Meters = Meters,
            Events = Events,
            ElectionWaves = Events is null ? null : new ElectionWaveLog(Events, Identity.Node, deadlines),
            Broadcaster = Callbacks.Broadcaster,
            Snapshots = Snapshots,
            Memory = new EntryMemory(entryMemoryMax, ScheduleAllGroups) { HeapHasRoom = heapHasRoom },
            NamedLimits = new NamedGroupLimits(entryMemoryMax, Clock.Time),
            Lane = lane,
            SnapshotLane = new BackgroundIoQueue(Scheduler, this, "graft-snapshot"),
            DigestLane = new BackgroundIoQueue(Scheduler, this, "graft-digest"),
            Peers = peers,
            NeedsAbove = _seams.NeedsAbove,
            Forward = forward,
            AddressLearned = addressLearned,
            Removed = removal => Callbacks.Removed?.Invoke(removal),
            EpochRisen = () => Callbacks.EpochAdvanced?.Invoke(),
            GroupCreated = OnGroupCreated,
            NamesChanged = OnNamesChanged,
        };

        // Hold the lock, because groups that have already started may refer to others that haven't been added yet.
        lock (_creationGate)
        {
            foreach ((GroupId id, RestoredState state) in restored)
            {
                if (setup(id) is { } known)
                {
                    Add(id, known, state);
                    HintAddresses(id, state);
                }
                else
                {
                    _notes.Add(
                        $"{id} is in the log, but the application has no state machine for it. Its data is kept."
                    );
                }
            }

            // Only now may groups be created empty. If the loop throws, some groups in the log haven't been added.
            _setup = setup;
        }
    }

    /// <summary>The latest epoch of any local group.</summary>
    internal Epoch Epoch =>
        AllGroups().Select(static group => group.Epoch).DefaultIfEmpty().MaxBy(static epoch => epoch.Value);

    /// <summary>
    /// Returns the earliest epoch of the groups that this node shares with another node, or this node's latest epoch if
    /// they share none.
    /// </summary>
    /// <remarks>
    /// Losing the quorum in one group doesn't imply losing it in another. Nodes that share only such another group
    /// legitimately have the earlier epoch.
    /// </remarks>
    internal Epoch EpochToward(NodeId node)
    {
        // Ignore a pre-recovery configuration. It is briefly in effect again while a follower of a recovery replaces
        // its log's tail.
        Epoch shared = AllGroups()
            .Where(group => group.View.Membership.Epoch == group.Epoch && group.View.Membership.Contains(node))
            .Select(static group => group.Epoch)
            .DefaultIfEmpty()
            .MinBy(static epoch => epoch.Value);
        return shared != Epoch.None ? shared : Epoch;
    }

    /// <summary>
    /// Whether this node shares a group with the given node, and that group's epoch on this node is earlier than the
    /// given one.
    /// </summary>
    internal bool IsBehind(NodeId node, Epoch epoch) =>
        Array.Exists(AllGroups(), group => group.Epoch.Number < epoch.Number && group.View.Membership.Contains(node));

    internal GroupActor[] AllGroups()
    {
        lock (_gate)
        {
            return [.. _groups.Values];
        }
    }

    /// <summary>
    /// Fails the node because the cluster was recovered without this node, or has detected that the data directory is a
    /// stale copy.
    /// </summary>
    internal void Supersede(GraftException reason) => Fail(reason, reason.Message);

    /// <summary>
    /// Fails the node because a component hit an unrecoverable error. The node serves no more requests.
    /// </summary>
    internal void Fail(Exception bug) => Fail(bug, $"This node has failed: {bug.Message}");

    // Stop all groups: otherwise they would keep leading, voting and acknowledging on a failed node, and quiesced
    // followers would keep waiting as long as the node responds to pings. Use a separate work item, because the caller
    // may hold a lock.
    private void Fail(Exception bug, string reason)
    {
        if (_failed.TrySetResult(bug))
        {
            Scheduler.Post(new Ending(() => End(reason)));
        }
    }

    private void End(string reason)
    {
        foreach (GroupActor group in AllGroups())
        {
            group.Abandon(reason);
        }

        Callbacks.Failed?.Invoke();
    }

    private async Task EndSoonAsync(string reason)
    {
        await Task.Delay(HandoverDelay, Clock.Time, CancellationToken.None);
        End(reason);
    }

    /// <summary>
    /// Runs background work that is not awaited until the node stops. An unexpected exception fails the node.
    /// </summary>
    internal async Task RunUntilStopAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
#pragma warning disable CA1031 // Not awaited until shutdown, so the node must report the failure here.
        catch (Exception bug)
#pragma warning restore CA1031
        {
            Fail(bug);
        }
    }

    // The log's thread runs the groups' turns inline, so that their messages share frames. It must not run long work,
    // because the next write may already be waiting.
    private static void NotifyDurable(Action notify)
    {
        using (InlineWork.Gather())
        {
            notify();
        }
    }

    internal GroupActor? Find(GroupId id)
    {
        lock (_gate)
        {
            return _groups.GetValueOrDefault(id);
        }
    }

    /// <summary>
    /// Stops all groups, before the network is shut down. Stops them concurrently, because several may be waiting for
    /// the same timeout.
    /// </summary>
    internal Task StopGroupsAsync()
    {
        Task[] deleting;
        lock (_gate)
        {
            deleting = [.. _deleting];
        }

        return ContextTasks.WhenAllAsync(AllGroups().Select(static group => group.StopAsync()).Concat(deleting));
    }

    /// <summary>Starts writing events to a logger. Call before <see cref="Start"/>.</summary>
    internal void WriteTo(ILogger logger)
    {
        Events = new NodeEvents(logger, Identity.Node, Scheduler, this, Clock);
        Events.NameDatabases(FindDatabase);
    }

    /// <summary>Returns the name of a group's database, or null if the group has none.</summary>
    internal string? FindDatabase(GroupId group) => Registry.Find(group)?.Name;

    /// <summary>Stops the groups, makes the submitted writes durable, and releases the data directory.</summary>
    internal async ValueTask StopAsync()
    {
        if (_services is not { } services)
        {
            Meters.Dispose();
            _log.Close();
            return;
        }

        await StopGroupsAsync();
        services.Resumer?.StopWaiting();
        services.Deadlines.Dispose();
        services.Lane.Dispose();
        services.SnapshotLane.Dispose();
        services.DigestLane.Dispose();
        services.Queue.Dispose();
        Meters.Dispose();
        _failed.TrySetResult(null);
    }

    /// <summary>
    /// Reports that a peer is currently unreachable, so that leaders on this node stop waiting for responses from that
    /// peer.
    /// </summary>
    internal void ReportUnreachable(NodeId node)
    {
        lock (_gate)
        {
            foreach (GroupActor group in _groups.Values)
            {
                group.ReportUnreachable(node);
            }
        }
    }

    /// <summary>Describes the groups' recent repairs of damaged data. Empty if there were none.</summary>
    internal string DescribeRepairs() =>
        string.Join(' ', AllGroups().Select(static group => group.RecentRepair).OfType<string>());

    internal LogPin Pin(GroupId group, LogIndex above) => _log.Pin(group, above);

    void INodeFailure.ReportNotice(GroupId group, string text) => Events?.Noted(group, text);

    bool INodeFailure.Report(object where, Exception bug)
    {
        Fail(bug);
        return true;
    }

    void INodeFailure.ReportHalted(ApplyHaltedException why) =>
        Alarm(
            new GroupAlarm(why.Group, GroupAlarmKind.ApplyHalted, why.Message) { Reason = why.Reason },
            why.InnerException
        );

    void INodeFailure.ReportDivergence(GroupId group, string what) =>
        Alarm(new GroupAlarm(group, GroupAlarmKind.StatesDiffer, what));

    void INodeFailure.ReportDamage(GroupId group, LogIndex first, LogIndex last) =>
        Fail(
            new InvalidDataException(
                $"The log is corrupt: entries {first} to {last} of {group} were written to disk but can no longer "
                    + "be read. Restart the node to detect the lost entries and fetch them from the other members."
            )
        );

    private void OnLogStepped() => Fitness.Disk.RecordProgress();

    private void OnFlushed(FlushReport flush)
    {
        Fitness.Disk.RecordFlush(flush);
        Meters.Flushed(flush);
        Events?.Flushed(flush);
    }

    /// <summary>Returns this node's address in the default group, if any. Call before <see cref="Start"/>.</summary>
    internal string ReadLoggedAddress() =>
        StoredAddresses.ReadAll(_log, _seams.Disk).Addresses.GetValueOrDefault(Identity.Node, "");

    // Entries that are not known to be committed aren't applied yet, and a node without addresses may be unable to
    // reach any peer that could advance the commit index. Addresses are only hints, so use uncommitted ones too.
    private void HintAddresses(GroupId group, RestoredState state)
    {
        var book = new AddressBook();
        StoredAddresses.ReadLog(_log, group, LogIndex.Max(state.HardState.Commit, state.LogStart.Index).Next, book);
        foreach ((NodeId node, string address) in book.Addresses)
        {
            _services!.AddressLearned?.Invoke(node, address);
        }
    }

    // A log that was opened on a full disk may exist only in the page cache, so no entry may be acknowledged until the
    // log is durable.
    private void EnsureLogDurable()
    {
        while (!_log.IsProven && _log.Maintain()) { }

        if (!_log.IsProven)
        {
            throw new IOException(
                "The disk is full, so the end of the log cannot be made durable. "
                    + "Free some disk space and restart the node. No data was lost."
            );
        }
    }
}
