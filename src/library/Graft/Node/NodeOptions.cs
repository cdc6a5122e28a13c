using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Options for starting a node. An out-of-range value fails the start before anything is written.</summary>
/// <remarks>
/// Every node option and default is declared here, and <see cref="Validate"/> checks the values.
/// <see cref="GraftOptions"/> and the server's options forward their values to an instance of this class.
/// </remarks>
public sealed class NodeOptions
{
    /// <summary>The highest valid <see cref="LeaderPriority"/>.</summary>
    internal const int LeaderPriorityMax = 1000;

    /// <summary>
    /// Gets or sets the directory for the node's log and snapshots. Only one process can use the directory at a time.
    /// Required unless <see cref="NodeSeams.Disk"/> is supplied.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// Gets or sets the address to listen on. Port 0 selects any free port. With the default, 127.0.0.1, the node is
    /// reachable only from the local machine. An address other than loopback requires <see cref="SecretFile"/> or
    /// <see cref="AllowAnonymousBeyondLoopback"/>, and <see cref="Tls"/> or <see cref="AllowNoTls"/>.
    /// </summary>
    public NodeAddress Listen { get; set; } = new("127.0.0.1", 0);

    /// <summary>
    /// Gets or sets the address at which other nodes reach this one, if different from <see cref="Listen"/>, for
    /// example in a container or behind a router. Required if the node listens on 0.0.0.0 or [::], unless one of the
    /// <see cref="Peers"/> is an address of this machine.
    /// </summary>
    public NodeAddress? Advertised { get; set; }

    /// <summary>
    /// Gets or sets a display name for lists and logs. Must consist of 1 to 63 letters, digits, dots, hyphens and
    /// underscores. Nodes identify each other by ID, not by name.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>Whether a new node without a <see cref="Name"/> gets a <see cref="DefaultName"/>.</summary>
    internal bool UsesDefaultName { get; set; }

    /// <summary>Adds the facts about the hosting program to the node's health report.</summary>
    internal IFactSource? HostFacts { get; set; }

    /// <summary>
    /// Gets or sets the maximum number of client connections. At the limit, the node rejects new clients as busy, and
    /// those clients try another node. Connections between nodes are not counted.
    /// </summary>
    /// <remarks>
    /// The default of 1,024 is more than the number of processes in most applications, and limits the cost of a
    /// connection flood.
    /// </remarks>
    public int ClientConnectionsMax { get; set; } = 1024;

    /// <summary>
    /// Gets or sets the path of a file with the cluster secret, which must be the same on every node and at least 32
    /// random characters long. If set, only nodes and clients that have the secret can connect. The file is read at
    /// startup.
    /// </summary>
    /// <remarks>
    /// To rotate the secret, list several secrets in the file, one per line. The node accepts any of the listed
    /// secrets, and authenticates itself with the first.
    /// </remarks>
    public string? SecretFile { get; set; }

    /// <summary>Gets or sets the TLS certificates that encrypt connections between nodes and from clients.</summary>
    /// <remarks>
    /// In a configuration section, use the keys <c>Tls:CertificatePath</c>, <c>Tls:KeyPath</c>,
    /// <c>Tls:AuthorityPath</c> and so on.
    /// </remarks>
    public TlsOptions? Tls { get; set; }

    /// <summary>
    /// Gets or sets whether a node without a <see cref="SecretFile"/> may listen on an address other than loopback.
    /// Anyone who can reach the port then has full access. The default is true if the environment variable
    /// <c>GRAFT_ALLOW_ANONYMOUS</c> is <c>true</c> or <c>1</c>.
    /// </summary>
    public bool AllowAnonymousBeyondLoopback { get; set; } =
        PortProtection.IsOptedOut(PortProtection.AllowAnonymousVariable);

    /// <summary>
    /// Gets or sets whether a node without <see cref="Tls"/> may listen on an address other than loopback. All data
    /// then crosses the network unencrypted. Has no effect on a node with TLS. The default is true if the environment
    /// variable <c>GRAFT_ALLOW_NO_TLS</c> is <c>true</c> or <c>1</c>.
    /// </summary>
    public bool AllowNoTls { get; set; } = PortProtection.IsOptedOut(PortProtection.AllowNoTlsVariable);

    /// <summary>
    /// Gets or sets whether to bootstrap a new cluster, with this node as its only member, if the data directory is
    /// empty. Has no effect if the directory already belongs to a cluster. Cannot be combined with <see cref="Join"/>.
    /// </summary>
    public bool Found { get; set; }

    /// <summary>
    /// Gets or sets whether to bootstrap the cluster immediately. If false, the node first listens for 5.5 s to detect
    /// an existing cluster that has a member at the same address. A node on a loopback address or port 0 skips this
    /// check. Set this option only if you intend to replace an existing cluster.
    /// </summary>
    public bool ForceNew { get; set; }

    /// <summary>
    /// Gets the groups to host in addition to <see cref="GraftNode.DefaultGroup"/>. The bootstrapping node creates
    /// them, also on a later start, and the other nodes join them. An idle group costs only some memory.
    /// <see cref="GraftNode.CreateGroupAsync"/> creates a group from any node.
    /// </summary>
    public IList<GroupId> Groups { get; private set; } = [];

    /// <summary>
    /// Gets the seed addresses. If the data directory is empty, the node joins the cluster that responds at one of
    /// them.
    /// </summary>
    public IList<NodeAddress> Join { get; private set; } = [];

    /// <summary>
    /// Gets the addresses of all nodes, including this one, so that every node can have the same configuration. If the
    /// data directory is empty, the node joins the cluster that a peer belongs to. If every peer reports that it has no
    /// data, exactly one of the peers bootstraps a cluster. The node waits for a cluster without a timeout. Cannot be
    /// combined with <see cref="Found"/> or <see cref="Join"/>.
    /// </summary>
    /// <remarks>To use one DNS name that resolves to all nodes, also set <see cref="BootstrapExpect"/>.</remarks>
    public IList<NodeAddress> Peers { get; private set; } = [];

    /// <summary>
    /// Gets or sets the number of nodes that the cluster starts with. If set, a name in <see cref="Peers"/> can resolve
    /// to the IP addresses of several nodes. No cluster is then bootstrapped until the specified number of nodes has
    /// been found. If the value is zero, each entry in <see cref="Peers"/> counts as one node. Required if there is
    /// only one peer.
    /// </summary>
    /// <remarks>
    /// If the value is lower than the actual number of nodes, incomplete DNS responses could result in two clusters.
    /// </remarks>
    public int BootstrapExpect { get; set; }

    /// <summary>The number of nodes that <see cref="Peers"/> stands for.</summary>
    internal int ExpectedPeers => BootstrapExpect > 0 ? BootstrapExpect : Peers.Count;

    /// <summary>What the node reports about <see cref="Peers"/>, or null if that option isn't set.</summary>
    internal PeerList? PeerList => Peers.Count > 0 ? new(ExpectedPeers, BootstrapExpect > 0 ? [] : [.. Peers]) : null;

    /// <summary>The groups that were added with <c>AddGraftGroup</c>, or null if the node has no host.</summary>
    internal GroupId[]? HostedGroups { get; set; }

    /// <summary>The number of nodes in a server's peer list, including this one.</summary>
    internal int ListedServers { get; set; }

    /// <summary>Whether the node has addresses at which to look for the cluster.</summary>
    internal bool HasSeeds => Join.Count > 0 || Peers.Count > 0;

    /// <summary>
    /// Whether this is the node that bootstraps the cluster, or did so earlier. A hosted node with data needs no
    /// <see cref="Found"/>, and is recognized by having no seeds.
    /// </summary>
    internal bool IsFirstNode => Found || (HostedGroups is not null && !HasSeeds);

    /// <summary>What the port lacks, if the node uses <see cref="SecretFile"/> and <see cref="Tls"/>.</summary>
    internal PortProtection Protection => PortProtection.Check(this, SecretFile is not null, Tls is not null);

    /// <summary>Whether <c>graft backup</c> copies a database over HTTP, instead of the groups' snapshots.</summary>
    internal bool HasDatabaseBackup { get; set; }

    /// <summary>
    /// Gets or sets the role in which the node joins. A voter starts to vote once it has caught up in every group, and
    /// all other voters respond.
    /// </summary>
    public MemberKind JoinAs { get; set; } = MemberKind.Voter;

    /// <summary>
    /// Gets or sets a receiver for catch-up progress while the node joins. Called up to ten times per second for each
    /// group.
    /// </summary>
    public IProgress<CatchUpProgress>? JoinProgress { get; set; }

    /// <summary>
    /// Gets or sets whether the node removes itself from the cluster on a graceful shutdown, transferring leadership
    /// first. A node stops without leaving if it is the last voter, or if it cannot leave within
    /// <see cref="LeaveTimeout"/>.
    /// </summary>
    /// <remarks>
    /// Use this only for nodes that will not come back. A node that is being restarted should remain a member.
    /// </remarks>
    public bool LeaveOnStop { get; set; }

    /// <summary>Gets or sets how long a stopping node may spend trying to leave each group. Must be positive.</summary>
    /// <remarks>
    /// Leaving normally takes milliseconds. Many supervisors kill a process that hasn't stopped after 30 s.
    /// </remarks>
    public TimeSpan LeaveTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets how long a node waits without hearing from the leader before starting an election. The actual wait
    /// is randomized between 1 and 1.5 times this value. Must be between 50 ms and one minute, and the same on every
    /// node.
    /// </summary>
    /// <remarks>
    /// With the default of 500 ms, a node starts an election only after missing about ten heartbeats, so a garbage
    /// collection pause rarely deposes the leader.
    /// </remarks>
    public TimeSpan ElectionTimeout { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Gets or sets this node's preference for leadership, from 0 to 1,000. A healthy voter takes over from a leader
    /// that has a lower priority. Applies to all groups.
    /// </summary>
    /// <remarks>Priorities don't affect elections, so any voter can replace a failed leader without delay.</remarks>
    public int LeaderPriority { get; set; }

    /// <summary>
    /// Gets or sets how long this node must be healthy, under the same leader, before it takes over because of its
    /// priority. Must be between 50 ms and one hour.
    /// </summary>
    /// <remarks>
    /// The wait quadruples each time the node takes over and then leads for less than 30 times this value. The maximum
    /// wait is 256 times this value.
    /// </remarks>
    public TimeSpan LeaderPriorityDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets how long priority-based takeovers are suspended after this node transfers leadership on request.
    /// The pause keeps a node with a higher priority from immediately undoing a manual transfer. Must be between zero
    /// and one day.
    /// </summary>
    public TimeSpan LeaderPriorityPause { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets whether nodes of equal priority share the leadership of the groups evenly. Set it on all nodes.
    /// </summary>
    public bool SpreadLeaders { get; set; }

    /// <summary>
    /// A group whose leadership the host moves along with the default group's. Priorities never move this group, and
    /// the node takes over only once it could lead this group too.
    /// </summary>
    internal GroupId? DependentGroup { get; set; }

    /// <summary>Gets or sets the timeout for calls that don't specify one. Must be positive.</summary>
    /// <remarks>The default of ten seconds is enough for several elections.</remarks>
    public TimeSpan DefaultTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets how long a call waits when too few voters are reachable to elect a leader. The time counts from
    /// when the node lost its leader. After that time, waiting and new calls are rejected with a message that lists the
    /// missing voters. By default, a call waits until its own timeout expires, so it can still succeed if enough voters
    /// return in time. Must not be negative.
    /// </summary>
    public TimeSpan OutagePatience { get; set; } = TimeSpan.MaxValue;

    /// <summary>
    /// Gets or sets how long joining a group may take before the start fails. The timeout applies both to waiting for a
    /// member to respond and to catching up on all data. Must be positive. A node that was added before the timeout
    /// remains a member and can be removed. A node that bootstraps a cluster also waits this long, up to a day, for a
    /// stalled disk.
    /// </summary>
    public TimeSpan JoinTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets the maximum command size in bytes, up to 7 MiB. This size plus 128 bytes must not exceed an eighth
    /// of <see cref="LogCacheBytes"/> or a quarter of <see cref="SegmentBytes"/>, so raise those two options first.
    /// </summary>
    /// <remarks>Every node holds each command in memory, and later commands wait while a large one is sent.</remarks>
    public int CommandBytesMax { get; set; } = 1 << 20;

    /// <summary>The highest valid value of <see cref="CommandBytesMax"/>.</summary>
    internal int CommandBytesLimit => (int)Math.Min(7 << 20, Math.Min(LogCacheBytes / 8, SegmentBytes / 4) - 128);

    /// <summary>
    /// Gets or sets how many bytes the log grows before the node takes a snapshot. Must be positive. The actual
    /// threshold is the larger of this value and four times the size of the last snapshot. Under effects replication,
    /// the threshold is the larger of this value and twice the amount by which the last snapshot exceeds this value.
    /// </summary>
    /// <remarks>
    /// With the default of 64 MiB, a restarted node has few entries to replay, and a node with a small state rarely
    /// writes a snapshot.
    /// </remarks>
    public long SnapshotLogBytes { get; set; } = 64 << 20;

    /// <summary>
    /// Gets or sets how many log entries are retained after a snapshot for slightly lagging followers. Followers that
    /// lag further receive the whole snapshot. Fewer entries are retained if their total size exceeds both the
    /// snapshot's size and <see cref="SnapshotLogBytes"/>, or if disk space is low. Under effects replication, the size
    /// limits are a quarter of the snapshot's size and half of <see cref="SnapshotLogBytes"/>.
    /// </summary>
    public ulong TrailingEntries { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets the interval at which nodes compare their states, if there were writes. Zero disables comparison.
    /// Applies only to state machines that implement <see cref="IDigest"/>.
    /// </summary>
    /// <remarks>A comparison may require each node to read its entire state.</remarks>
    public TimeSpan CompareInterval { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Gets or sets whether nodes that run the same build compare checksums of their state machines' results. A
    /// difference fails the health condition <c>results-differ</c>, but never halts a node. Set this to false if a
    /// result contains something local, such as the node's name.
    /// </summary>
    public bool CompareResults { get; set; } = true;

    /// <summary>
    /// Gets or sets how far this node's clock may be ahead of most voters' clocks. If its clock is further ahead, the
    /// node gives up leadership and logs event 1214. Command timestamps never decrease, so without this limit, one
    /// clock that is years ahead would make the timestamps wrong for years.
    /// </summary>
    public TimeSpan ClockBound { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets a callback for alerts that need an operator's action. The callback may run on any thread and should
    /// return quickly.
    /// </summary>
    public Action<GroupAlarm>? OnAlarm { get; set; }

    /// <summary>
    /// Gets or sets the logger for node events: leaders, members, connections, snapshots, and a full or slow disk.
    /// </summary>
    public ILogger? Logger { get; set; }

    /// <summary>
    /// Gets or sets the size of one log segment file in bytes. Must be a multiple of 4 KiB between 64 KiB and 1 GiB.
    /// The node preallocates three spare segments, so even an empty log uses four times this size.
    /// </summary>
    /// <remarks>
    /// With small segments, the node takes snapshots earlier than <see cref="SnapshotLogBytes"/> specifies and retains
    /// no <see cref="TrailingEntries"/>. With the smallest segment size, these early snapshots start when the log
    /// reaches about 20 MiB.
    /// </remarks>
    public long SegmentBytes { get; set; } = 16 << 20;

    /// <summary>
    /// Gets or sets how many bytes of the newest log are cached in memory for lagging followers, for all groups
    /// together. Must be between 64 KiB and 1 GiB.
    /// </summary>
    /// <remarks>The cache lets a follower that was briefly offline catch up without disk reads.</remarks>
    public int LogCacheBytes { get; set; } = 16 << 20;

    /// <summary>
    /// The maximum size of received entries that no group has processed yet. Further appends are dropped.
    /// </summary>
    internal long ReceivedBytesMax { get; set; } = 256 << 20;

    /// <inheritdoc cref="EntryMemory.HeapHasRoom"/>
    internal Func<bool>? HeapHasRoom { get; set; }

    /// <inheritdoc cref="EndpointOptions.SendQueuesBytesMax"/>
    internal long SendQueuesBytesMax { get; set; } = long.MaxValue;

    /// <summary>The limit on the bytes of the calls in progress, for clients and for nodes.</summary>
    internal long CallBytesMax { get; set; } = 256 << 20;

    /// <summary>
    /// The maximum size of the entries that all groups together keep in memory, not counting those being written.
    /// </summary>
    internal long EntryMemoryMax { get; set; } = EntryMemory.DefaultBytesMax;

    /// <summary>Returns a copy of these options, including copies of their lists.</summary>
    public NodeOptions Copy()
    {
        var copy = (NodeOptions)MemberwiseClone();
        copy.Groups = [.. Groups];
        copy.Join = [.. Join];
        copy.Peers = [.. Peers];
        return copy;
    }

    /// <summary>Validates the options, as starting a node does.</summary>
    /// <param name="hasDisk">
    /// Whether <see cref="NodeSeams"/> are supplied, in which case <see cref="DataDirectory"/>,
    /// <see cref="SecretFile"/> and <see cref="Tls"/> are not required.
    /// </param>
    /// <exception cref="ArgumentException">
    /// A value is out of range, or two options conflict. The message lists all problems.
    /// </exception>
    public void Validate(bool hasDisk = false) => ValidateWith(hasDisk, hasDisk ? default : Protection);

    /// <summary>Validates the options of a node whose port has the given protection.</summary>
    internal void ValidateWith(bool hasDisk, PortProtection protection)
    {
        List<string> errors = [];
        Require(
            hasDisk || !string.IsNullOrWhiteSpace(DataDirectory),
            "DataDirectory must be set to the directory for the log and snapshots."
        );
        Require(
            Advertised is null ? !Listen.IsAny || Peers.Count > 0 : !Advertised.Value.IsAny,
            "Advertised must be set to an address at which other nodes can reach this node; "
                + $"{Advertised ?? Listen} is a wildcard address."
        );
        Require(
            Name is null || NodeAddress.IsName(Name),
            $"Name ('{Name}') must consist of 1 to {NodeAddress.NameMax} letters, digits, dots, hyphens or underscores."
        );
        Require(ClientConnectionsMax > 0, $"ClientConnectionsMax ({ClientConnectionsMax}) must be positive.");
        Require(
            ElectionTimeout >= TimeSpan.FromMilliseconds(50) && ElectionTimeout <= TimeSpan.FromMinutes(1),
            $"ElectionTimeout ({ElectionTimeout}) must be between 50 ms and 1 minute."
        );
        Require(
            LeaderPriority is >= 0 and <= LeaderPriorityMax,
            $"LeaderPriority ({LeaderPriority}) must be between 0 and {LeaderPriorityMax}."
        );
        Require(
            LeaderPriority == 0 || JoinAs != MemberKind.Witness,
            "LeaderPriority must be 0 on a witness, because a witness can't become the leader."
        );
        Require(
            LeaderPriorityDelay >= TimeSpan.FromMilliseconds(50) && LeaderPriorityDelay <= TimeSpan.FromHours(1),
            $"LeaderPriorityDelay ({LeaderPriorityDelay}) must be between 50 ms and 1 hour."
        );
        Require(
            LeaderPriorityPause >= TimeSpan.Zero && LeaderPriorityPause <= TimeSpan.FromDays(1),
            $"LeaderPriorityPause ({LeaderPriorityPause}) must be between zero and 1 day."
        );
        Require(DefaultTimeout > TimeSpan.Zero, $"DefaultTimeout ({DefaultTimeout}) must be positive.");
        Require(OutagePatience >= TimeSpan.Zero, $"OutagePatience ({OutagePatience}) must not be negative.");
        Require(JoinTimeout > TimeSpan.Zero, $"JoinTimeout ({JoinTimeout}) must be positive.");
        Require(LeaveTimeout > TimeSpan.Zero, $"LeaveTimeout ({LeaveTimeout}) must be positive.");
        Require(
            CommandBytesMax is > 0 and <= 7 << 20,
            $"CommandBytesMax ({CommandBytesMax}) must be between 1 and {7 << 20}, because a command must fit in "
                + "one network message."
        );
        Require(
            SegmentBytes is >= 64 << 10 and <= 1 << 30 && SegmentBytes % 4096 == 0,
            $"SegmentBytes ({SegmentBytes}) must be a multiple of 4 KiB between 64 KiB and 1 GiB."
        );
        Require(
            LogCacheBytes is >= 64 << 10 and <= 1 << 30,
            $"LogCacheBytes ({LogCacheBytes}) must be between 64 KiB and 1 GiB."
        );
        Require(
            CommandBytesMax + 128L <= Math.Min(LogCacheBytes / 8, SegmentBytes / 4),
            $"CommandBytesMax ({CommandBytesMax}) plus 128 bytes must be at most an eighth of LogCacheBytes "
                + $"({LogCacheBytes}) and a quarter of SegmentBytes ({SegmentBytes})."
        );
        Require(ClockBound > TimeSpan.Zero, $"ClockBound ({ClockBound}) must be positive.");
        Require(SnapshotLogBytes > 0, $"SnapshotLogBytes ({SnapshotLogBytes}) must be positive.");
        Require(CompareInterval >= TimeSpan.Zero, $"CompareInterval ({CompareInterval}) must not be negative.");
        Require(
            Tls is not { AllowsPlain: true, RequiresClientCertificate: true },
            "Tls: AllowsPlain and RequiresClientCertificate are mutually exclusive, because a client that connects "
                + "without TLS presents no certificate."
        );
        Require(
            !Found || Join.Count == 0,
            "Found and Join are mutually exclusive: a node either bootstraps a cluster or joins one."
        );
        Require(
            Peers.Count == 0 || (!Found && Join.Count == 0),
            "Peers cannot be combined with Found or Join, because the peers decide which node bootstraps the cluster."
        );
        Require(
            Peers.Count == 0 || Listen.Port != 0,
            $"Listen ({Listen}) must have a fixed port if Peers is set, so that the peers can reach this node."
        );
        Require(
            Peers.All(static peer => peer.Port != 0 && !peer.IsAny),
            "Peers must contain only addresses that can be connected to, without a wildcard host or port 0."
        );
        Require(Peers.Distinct().Count() == Peers.Count, "Peers must not contain an address twice.");
        Require(BootstrapExpect >= 0, $"BootstrapExpect ({BootstrapExpect}) must not be negative.");
        Require(BootstrapExpect <= 0 || Peers.Count > 0, "BootstrapExpect requires Peers.");
        Require(
            Peers.Count != 1 || BootstrapExpect != 0,
            "BootstrapExpect must be set to the number of nodes if Peers has only one address, because a DNS name "
                + "may stand for several nodes."
        );
        if (protection.Describe(Listen) is { } unprotected)
        {
            errors.Add(unprotected);
        }

        if (errors.Count > 0)
        {
            throw new ArgumentException(string.Join(" ", errors), paramName: null);
        }

        void Require(bool holds, string rule)
        {
            if (!holds)
            {
                errors.Add(rule);
            }
        }
    }
}
