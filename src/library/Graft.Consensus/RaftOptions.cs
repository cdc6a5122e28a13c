namespace Graft.Consensus;

/// <summary>The options of a core. No option disables a safety rule.</summary>
/// <remarks>
/// Sizes, counts and durations must be positive unless stated otherwise. <see cref="Validate"/> rejects other values. T
/// stands for the election timeout.
/// </remarks>
public sealed class RaftOptions
{
    /// <summary>The cluster ID. Messages from other clusters are rejected.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>The ID of this node.</summary>
    public required NodeId Node { get; init; }

    /// <summary>The incarnation of this node. Must be at least 1, and higher than at any earlier start.</summary>
    public required Incarnation Incarnation { get; init; }

    /// <summary>
    /// The random seed for election timeouts. Two nodes with the same seed would keep campaigning at the same time.
    /// </summary>
    public required ulong Seed { get; init; }

    /// <summary>
    /// The election timeout T: the minimum time without a leader before a node campaigns. Each actual timeout is chosen
    /// randomly from [T, 1.5 T) (thesis §3.4). Must be less than a day.
    /// </summary>
    /// <remarks>
    /// The default of 500 ms spans ten heartbeats, and tolerates a garbage collection pause of a large heap without a
    /// leader change.
    /// </remarks>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The interval between heartbeats. Defaults to a tenth of the election timeout, and must not exceed a fifth of it.
    /// </summary>
    public TimeSpan? HeartbeatInterval { get; init; }

    /// <summary>
    /// The maximum clock drift, in thousandths, from 0 to 500. Leases allow for this drift on both leader and follower.
    /// </summary>
    /// <remarks>
    /// The default of 10 is a hundred times the drift of an undisciplined quartz clock, and shortens a lease by 2%.
    /// </remarks>
    public int ClockDriftPerMille { get; init; } = 10;

    /// <summary>
    /// The maximum encoded size of the entries in one append, in bytes. A larger entry is sent alone.
    /// </summary>
    public int MessageBytesMax { get; init; } = 1 << 20;

    /// <summary>The maximum number of entries in one append.</summary>
    public int MessageEntriesMax { get; init; } = 4096;

    /// <summary>
    /// The maximum number of appends in flight to one follower. At the default sizes, 64 are enough for a gigabit link
    /// with 100 ms of latency.
    /// </summary>
    public int WindowMessagesMax { get; init; } = 64;

    /// <summary>The maximum encoded size of the entries in flight to one follower, in bytes.</summary>
    public long WindowBytesMax { get; init; } = 16 << 20;

    /// <summary>The maximum number of entries in flight to one follower.</summary>
    public int WindowEntriesMax { get; init; } = 65_536;

    /// <summary>
    /// The maximum encoded size of an entry, in bytes. An entry of this size must fit in a transport frame, because an
    /// entry that can't be sent blocks all later commits.
    /// </summary>
    public int EntryBytesMax { get; init; } = 8 << 20;

    /// <summary>
    /// The maximum size of the uncommitted entries appended by this leader, in bytes. Bounds the backlog of a
    /// partitioned leader. Must be at least <see cref="EntryBytesMax"/>.
    /// </summary>
    public long UncommittedBytesMax { get; init; } = 64 << 20;

    /// <summary>The maximum number of uncommitted entries appended by this leader. Must not exceed 2^24.</summary>
    public int UncommittedEntriesMax { get; init; } = 65_536;

    /// <summary>The maximum number of pending reads on one node.</summary>
    public int ReadsPendingMax { get; init; } = 4096;

    /// <summary>
    /// How long a new commit index may wait to be piggybacked on an append before it is sent separately. May be zero.
    /// Defaults to a hundredth of the election timeout.
    /// </summary>
    public TimeSpan? CommitNoticeDelay { get; init; }

    /// <summary>
    /// How long a follower's snapshot transfer may make no progress before the offer is restarted. Defaults to ten
    /// election timeouts.
    /// </summary>
    public TimeSpan? SnapshotStallTimeout { get; init; }

    /// <summary>
    /// How long the leader's disk may complete none of its pending writes before the leader transfers leadership to a
    /// voter with a faster disk. Defaults to two election timeouts.
    /// </summary>
    public TimeSpan? DiskStallTimeout { get; init; }

    /// <summary>
    /// The idle time after which a leader quiesces the group and stops sending heartbeats
    /// (<see cref="RaftCore.IsResting"/>). May be zero. Null disables quiescence. Set this only if the host monitors
    /// peer liveness itself.
    /// </summary>
    public TimeSpan? RestAfter { get; init; }

    /// <summary>
    /// The longest that a campaign waits for votes from slow disks. Also limits every other allowance for slow disks.
    /// Must be less than a day. With the default of zero, a campaign ends at its election timeout.
    /// </summary>
    /// <remarks>A node that has lost its vote waits out this time, so all voters must use the same value.</remarks>
    internal TimeSpan CampaignTimeMax { get; init; }

    /// <summary>
    /// Whether a new leader records its leadership in the <see cref="TermHistory"/>, which the host must then store and
    /// transmit. The record's ID is <see cref="Seed"/>, which must therefore differ at every start.
    /// </summary>
    internal bool RecordsHistory { get; init; }

    /// <summary>
    /// How long a candidate may still count a vote that this node has forgotten: the longer of 1.5 T and
    /// <see cref="CampaignTimeMax"/>, plus a third for clock drift.
    /// </summary>
    internal TimeSpan LostVoteWait =>
        new(Math.Max(ElectionTimeout.Ticks * 2, Planted.LostVoteWaitTooShort ? 0 : CampaignTimeMax.Ticks * 4 / 3));

    /// <summary>The disk latency below which the election timeout covers all writes of an election.</summary>
    internal TimeSpan SlowWrite => Fraction(4);

    /// <summary>
    /// The time to add to a timeout that spans consecutive disk writes of the given latency. Each write may first have
    /// to wait for an fsync that is already running. Zero for fast disks.
    /// </summary>
    internal TimeSpan AllowanceFor(TimeSpan latency, int writes = 1) =>
        latency < SlowWrite ? TimeSpan.Zero : new(Math.Min(latency.Ticks * 2 * writes, CampaignTimeMax.Ticks));

    internal TimeSpan Heartbeat => HeartbeatInterval ?? Fraction(10);

    internal TimeSpan NoticeDelay => CommitNoticeDelay ?? Fraction(100);

    /// <summary>
    /// The longest that a group's only voter waits after its start before it campaigns, or null for no special limit.
    /// </summary>
    internal TimeSpan? SoleVoterDelayMax { get; init; }

    /// <summary>
    /// Returns the number of voters that must result if the leader promotes joining members. Null for no minimum.
    /// </summary>
    internal Func<int>? VotersMin { get; init; }

    /// <summary>Returns whether this node, if it is a joining member, must not be promoted yet.</summary>
    internal Func<bool>? DeclinesPromotion { get; init; }

    internal TimeSpan SnapshotStall => SnapshotStallTimeout ?? ElectionTimeout * 10;

    internal TimeSpan DiskStall => DiskStallTimeout ?? ElectionTimeout * 2;

    /// <summary>
    /// The longest tolerated wake-up delay. A longer delay counts as a process pause, which invalidates the lease.
    /// </summary>
    internal TimeSpan PauseBound => Fraction(4);

    /// <summary>
    /// The lease duration: how long after a heartbeat round was sent the voters that confirmed the round can't help
    /// elect another leader. This is T on the fastest follower clock, measured on the slowest leader clock. T is the
    /// shortest election timeout of any voter, because each voter waits only for its own timeout.
    /// </summary>
    internal TimeSpan LeaseOf(TimeSpan shortest) =>
        new(shortest.Ticks * (1000 - ClockDriftPerMille) / (1000 + ClockDriftPerMille));

    /// <summary>Validates the options. The <see cref="RaftCore"/> constructor calls this method.</summary>
    /// <exception cref="ArgumentException">
    /// A value is out of range. The message names the option and its valid range.
    /// </exception>
    public void Validate()
    {
        Require(
            ElectionTimeout > TimeSpan.Zero && ElectionTimeout < TimeSpan.FromDays(1),
            $"ElectionTimeout ({ElectionTimeout}) must be positive and less than one day."
        );
        Require(
            Incarnation > Incarnation.Unknown,
            $"Incarnation ({Incarnation}) must be at least 1. Zero is reserved for an unknown incarnation."
        );
        Require(
            Heartbeat > TimeSpan.Zero && Heartbeat <= ElectionTimeout / 5,
            $"HeartbeatInterval ({Heartbeat}) must be positive and at most one fifth of ElectionTimeout "
                + $"({ElectionTimeout}), so that a lost packet does not trigger an election."
        );
        Require(
            ClockDriftPerMille is >= 0 and <= 500,
            $"ClockDriftPerMille ({ClockDriftPerMille}) must be between 0 and 500."
        );
        Require(MessageBytesMax > 0, $"MessageBytesMax ({MessageBytesMax}) must be positive.");
        Require(MessageEntriesMax > 0, $"MessageEntriesMax ({MessageEntriesMax}) must be positive.");
        Require(WindowMessagesMax > 0, $"WindowMessagesMax ({WindowMessagesMax}) must be positive.");
        Require(WindowBytesMax > 0, $"WindowBytesMax ({WindowBytesMax}) must be positive.");
        Require(WindowEntriesMax > 0, $"WindowEntriesMax ({WindowEntriesMax}) must be positive.");
        Require(EntryBytesMax > 0, $"EntryBytesMax ({EntryBytesMax}) must be positive.");
        Require(
            UncommittedBytesMax >= EntryBytesMax,
            $"UncommittedBytesMax ({UncommittedBytesMax}) must be at least EntryBytesMax ({EntryBytesMax}), so that "
                + "an entry of the maximum size can be proposed."
        );
        Require(
            UncommittedEntriesMax is > 0 and <= 1 << 24,
            $"UncommittedEntriesMax ({UncommittedEntriesMax}) must be between 1 and {1 << 24}."
        );
        Require(ReadsPendingMax > 0, $"ReadsPendingMax ({ReadsPendingMax}) must be positive.");
        Require(NoticeDelay >= TimeSpan.Zero, $"CommitNoticeDelay ({NoticeDelay}) must not be negative.");
        Require(SnapshotStall > TimeSpan.Zero, $"SnapshotStallTimeout ({SnapshotStall}) must be positive.");
        Require(RestAfter is null || RestAfter >= TimeSpan.Zero, $"RestAfter ({RestAfter}) must not be negative.");
        Require(DiskStall > TimeSpan.Zero, $"DiskStallTimeout ({DiskStall}) must be positive.");
        Require(
            CampaignTimeMax >= TimeSpan.Zero && CampaignTimeMax < TimeSpan.FromDays(1),
            $"CampaignTimeMax ({CampaignTimeMax}) must not be negative, and must be less than one day."
        );
    }

    // Runs for every input. Divide the ticks, because TimeSpan's division uses a double and would dominate the cost.
    private TimeSpan Fraction(int parts) => new(ElectionTimeout.Ticks / parts);

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new ArgumentException(message, paramName: null);
        }
    }
}
