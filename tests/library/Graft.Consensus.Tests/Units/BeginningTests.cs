using Graft.Consensus.Tests.Paper;

namespace Graft.Consensus.Tests.Units;

/// <summary>
/// Tests core startup: validation of options and restored state, its error messages, and bootstrapping.
/// </summary>
public sealed class BeginningTests
{
    public static TheoryData<string, Func<RaftOptions>> BadOptions =>
        new()
        {
            {
                "ElectionTimeout (00:00:00) must be positive and less than one day.",
                () => Options(electionTimeout: TimeSpan.Zero)
            },
            {
                "ElectionTimeout (1.00:00:00) must be positive and less than one day.",
                () => Options(electionTimeout: TimeSpan.FromDays(1))
            },
            {
                "Incarnation (i0) must be at least 1. Zero is reserved for an unknown incarnation.",
                () => Options(incarnation: 0)
            },
            {
                "HeartbeatInterval (00:00:00.1010000) must be positive and at most one fifth of ElectionTimeout "
                    + "(00:00:00.5000000), "
                    + "so that a lost packet does not trigger an election.",
                () => Options(heartbeat: TimeSpan.FromMilliseconds(101))
            },
            {
                "HeartbeatInterval (00:00:00) must be positive and at most one fifth of ElectionTimeout "
                    + "(00:00:00.5000000), "
                    + "so that a lost packet does not trigger an election.",
                () => Options(heartbeat: TimeSpan.Zero)
            },
            { "ClockDriftPerMille (-1) must be between 0 and 500.", () => Limits(drift: -1) },
            { "ClockDriftPerMille (501) must be between 0 and 500.", () => Limits(drift: 501) },
            { "MessageBytesMax (0) must be positive.", () => Limits(messageBytes: 0) },
            { "MessageEntriesMax (0) must be positive.", () => Limits(messageEntries: 0) },
            { "WindowMessagesMax (0) must be positive.", () => Limits(windowMessages: 0) },
            { "WindowBytesMax (0) must be positive.", () => Limits(windowBytes: 0) },
            { "WindowEntriesMax (-3) must be positive.", () => Limits(windowEntries: -3) },
            { "EntryBytesMax (0) must be positive.", () => Limits(entryBytes: 0) },
            {
                "UncommittedBytesMax (7) must be at least EntryBytesMax (8), so that an entry of the maximum size "
                    + "can be proposed.",
                () => Limits(entryBytes: 8, uncommittedBytes: 7)
            },
            { "UncommittedEntriesMax (0) must be between 1 and 16777216.", () => Limits(uncommittedEntries: 0) },
            {
                "UncommittedEntriesMax (16777217) must be between 1 and 16777216.",
                () => Limits(uncommittedEntries: 16_777_217)
            },
            { "ReadsPendingMax (0) must be positive.", () => Limits(reads: 0) },
            { "CommitNoticeDelay (-00:00:01) must not be negative.", () => Waits(notice: TimeSpan.FromSeconds(-1)) },
            { "SnapshotStallTimeout (00:00:00) must be positive.", () => Waits(snapshot: TimeSpan.Zero) },
            { "DiskStallTimeout (00:00:00) must be positive.", () => Waits(disk: TimeSpan.Zero) },
        };

    public static TheoryData<string, RestoredState> BadStates =>
        new()
        {
            {
                "The log starts after entry 5@t2, but no snapshot covers the earlier entries.",
                new() { LogStart = EntryId.Of(2, 5), HardState = Hard(2) }
            },
            {
                "The log starts after entry 5@t2, but no snapshot covers the earlier entries.",
                new()
                {
                    LogStart = EntryId.Of(2, 5),
                    Snapshot = At(2, 4),
                    HardState = Hard(2),
                }
            },
            {
                "The entries [2..3]@t1 are not a valid continuation of the log, which ends at 0@t0.",
                new() { Log = [Run(1, 2, 3)], HardState = Hard(1) }
            },
            {
                "The entries [3..2]@t1 are not a valid continuation of the log, which ends at 2@t1.",
                new() { Log = [Run(1, 1, 2), Run(1, 3, 2)], HardState = Hard(1) }
            },
            {
                "The entries [3..4]@t1 are not a valid continuation of the log, which ends at 2@t2.",
                new() { Log = [Run(2, 1, 2), Run(1, 3, 4)], HardState = Hard(2) }
            },
            {
                "The entries [4..4]@t2 are not a valid continuation of the log, which ends at 2@t1.",
                new() { Log = [Run(1, 1, 2), Run(2, 4, 4)], HardState = Hard(2) }
            },
            {
                "The entries [1..1]@t0 are not a valid continuation of the log, which ends at 0@t0.",
                new() { Log = [Run(0, 1, 1)], HardState = Hard(1) }
            },
            {
                "The stored term t1 is lower than the term of the last entry (2@t2). "
                    + "The term must be persisted before the entries of that term.",
                new() { Log = [Run(2, 1, 2)], HardState = Hard(1) }
            },
            {
                "The index of the configuration at the start of the log (1) must not be greater than the "
                    + "log's start index.",
                new() { MembershipAtStart = (new LogIndex(1), Membership.Of(1)), HardState = Hard(1) }
            },
            {
                "The configuration at index 3 is out of order or outside the log's range (0..2].",
                State((3, Membership.Of(1)))
            },
            {
                "The configuration at index 1 is out of order or outside the log's range (0..2].",
                State((2, Membership.Of(1)), (1, Membership.Of(1)))
            },
            {
                "The configuration at index 0 is out of order or outside the log's range (0..2].",
                State((0, Membership.Of(1)))
            },
            { "The configuration at index 2 has no voters.", State((2, Membership.Empty)) },
            {
                "The log extends to index 2, but the hard state does not specify the log kind (full or headers-only).",
                new() { Log = [Run(1, 1, 2)], HardState = Hard(1) with { Log = LogKind.Undecided } }
            },
            {
                "The log extends to index 4, but the hard state does not specify the log kind (full or headers-only).",
                new() { Snapshot = At(2, 4), HardState = Hard(2) with { Log = LogKind.Undecided } }
            },
            {
                "The configuration at index 2 has more than 1024 members.",
                State((2, Membership.Of([.. Enumerable.Range(1, 1025).Select(id => (ulong)id)])))
            },
        };

    [Theory]
    [MemberData(nameof(BadOptions))]
    public void An_option_out_of_range_is_refused_with_its_range(string sentence, Func<RaftOptions> options)
    {
        ArgumentException refusal = Assert.Throws<ArgumentException>(() =>
            new RaftCore(options(), RestoredState.Blank, default)
        );

        Assert.Equal(sentence, refusal.Message);
    }

    [Fact]
    public void The_defaults_are_in_range() => Options().Validate();

    [Theory]
    [MemberData(nameof(BadStates))]
    public void A_disk_that_no_crash_can_have_left_is_refused(string sentence, RestoredState state)
    {
        ArgumentException refusal = Assert.Throws<ArgumentException>(() => new RaftCore(Options(), state, default));

        Assert.Equal(sentence, refusal.Message);
    }

    [Fact]
    public void A_bootstrapped_cluster_starts_in_term_1_with_its_configuration_committed()
    {
        var core = new RaftCore(Options(), RestoredState.Founding(Membership.Of(1, 2, 3)), default);

        Assert.Equal((new Term(1), new LogIndex(1), new LogIndex(1)), (core.Term, core.CommitIndex, core.DurableIndex));
        Assert.Equal(Membership.Of(1, 2, 3), core.Membership);
    }

    [Fact]
    public void A_blank_node_waits_and_never_campaigns()
    {
        var core = new RaftCore(Options(), RestoredState.Blank, default);

        core.Tick(new Instant(0) + TimeSpan.FromDays(1));

        Assert.Equal((Role.Follower, Term.Zero), (core.Role, core.Term));
        Assert.Equal(Leaderlessness.NoMembership, core.Status(new Instant(0) + TimeSpan.FromDays(1)).WhyNoLeader);
    }

    [Fact]
    public void A_running_blank_node_can_be_bootstrapped_and_sends_nothing_until_that_is_durable()
    {
        SingleCore node = SingleCore.Restarted(RestoredState.Blank);

        Assert.True(node.Core.Found(Membership.Of(1, 2, 3), node.Now));
        Assert.True(node.Core.Campaign(node.Now));
        node.Take();

        PersistOrder order = Assert.Single(node.Orders);
        Assert.Equal(
            (new Term(1), new LogIndex(1), EntryId.Of(1, 1)),
            (order.HardState!.Value.Term, order.HardState.Value.Commit, order.Last)
        );
        Assert.Empty(node.All(MessageKind.PreVote, new NodeId(2)));
        node.Persist();
        Assert.Equal(EntryId.Of(1, 1), node.The(MessageKind.PreVote, new NodeId(2)).LastEntry);
        Assert.Equal((Membership.Of(1, 2, 3), new LogIndex(1)), (node.Core.Membership, node.Core.CommitIndex));
    }

    [Fact]
    public void A_node_that_has_or_lost_a_log_is_not_bootstrapped()
    {
        SingleCore member = SingleCore.Following(log: [1, 2], term: 3);
        SingleCore damaged = SingleCore.Restarted(new RestoredState { Lost = new LostEntries(null) });

        Assert.False(member.Core.Found(Membership.Of(1, 2), member.Now));
        Assert.False(damaged.Core.Found(Membership.Of(1, 2), damaged.Now));
        Assert.Throws<ArgumentException>(() => _ = damaged.Core.Found(Membership.Empty, damaged.Now));
        Assert.Equal((2UL, 0UL), (member.Core.Log.Last.Index.Value, damaged.Core.Log.Last.Index.Value));
    }

    // A leader was already elected by the other nodes. A late node gets the same first entry from bootstrapping or from
    // replication.
    [Fact]
    public void A_node_bootstrapped_late_follows_the_existing_leader()
    {
        SingleCore node = SingleCore.Restarted(RestoredState.Blank);
        node.Receive(SingleCore.Append(new NodeId(2), 5, 0, 0, count: 0));

        Assert.True(node.Core.Found(Membership.Of(1, 2, 3), node.Now));
        node.Receive(
            SingleCore.Append(new NodeId(2), 5, 0, 0, count: 1, entriesTerm: 1) with
            {
                Membership = Membership.Of(1, 2, 3),
            }
        );
        node.Receive(SingleCore.Append(new NodeId(2), 5, 1, 1, count: 2));
        node.Persist();

        Assert.Equal((3UL, 3UL), (node.Core.Log.Last.Index.Value, node.AcknowledgedTo(new NodeId(2))));
        Assert.Equal(new Term(5), node.Core.Term);
    }

    [Fact]
    public void A_commit_index_from_disk_is_a_hint_within_the_log()
    {
        RestoredState beyond = State((1, Membership.Of(1)));
        beyond = new()
        {
            HardState = new(new Term(1), null, new LogIndex(99)),
            Log = beyond.Log,
            Memberships = beyond.Memberships,
        };

        Assert.Equal(new LogIndex(2), new RaftCore(Options(), beyond, default).CommitIndex);
    }

    [Fact] // A snapshot is stored separately, so it may become durable before the hard state that records the new term.
    public void A_snapshot_ahead_of_the_stored_term_brings_its_term_and_frees_the_vote()
    {
        var state = new RestoredState
        {
            HardState = new(new Term(1), new NodeId(1), LogIndex.Zero),
            Snapshot = At(2, 4),
        };

        var core = new RaftCore(Options(), state, default);

        Assert.Equal((new Term(2), null, new LogIndex(4)), (core.Term, core.VotedFor, core.CommitIndex));
        Assert.Equal(new Term(2), core.TakeReady(default).Persist!.Value.HardState!.Value.Term);
    }

    private static HardState Hard(ulong term) => new(new Term(term), null, LogIndex.Zero);

    private static TermRun Run(ulong term, ulong first, ulong last) =>
        new(new Term(term), new LogIndex(first), new LogIndex(last));

    private static Snapshot At(ulong term, ulong index) =>
        new(EntryId.Of(term, index), Membership.Of(1), new LogIndex(1));

    private static RestoredState State(params (ulong Index, Membership Membership)[] memberships) =>
        new()
        {
            HardState = Hard(1),
            Log = [Run(1, 1, 2)],
            Memberships = [.. memberships.Select(entry => (new LogIndex(entry.Index), entry.Membership))],
        };

    private static RaftOptions Options(
        TimeSpan? electionTimeout = null,
        uint incarnation = 1,
        TimeSpan? heartbeat = null
    ) =>
        new()
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(incarnation),
            Seed = 1,
            ElectionTimeout = electionTimeout ?? TimeSpan.FromMilliseconds(500),
            HeartbeatInterval = heartbeat,
        };

    private static RaftOptions Waits(TimeSpan? notice = null, TimeSpan? snapshot = null, TimeSpan? disk = null) =>
        new()
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 1,
            CommitNoticeDelay = notice,
            SnapshotStallTimeout = snapshot,
            DiskStallTimeout = disk,
        };

    private static RaftOptions Limits(
        int drift = 10,
        int messageBytes = 1,
        int messageEntries = 1,
        int windowMessages = 1,
        long windowBytes = 1,
        int windowEntries = 1,
        int entryBytes = 1,
        long uncommittedBytes = 100,
        int uncommittedEntries = 1,
        int reads = 1
    ) =>
        new()
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 1,
            ClockDriftPerMille = drift,
            MessageBytesMax = messageBytes,
            MessageEntriesMax = messageEntries,
            WindowMessagesMax = windowMessages,
            WindowBytesMax = windowBytes,
            WindowEntriesMax = windowEntries,
            EntryBytesMax = entryBytes,
            UncommittedBytesMax = uncommittedBytes,
            UncommittedEntriesMax = uncommittedEntries,
            ReadsPendingMax = reads,
        };
}
