using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Runs on a node without data until it finds a cluster to join or is instructed to bootstrap one.</summary>
/// <remarks>
/// A cluster may exist even if no node responds. So a node bootstraps only when instructed to, and only after every
/// configured node has reported having no data either. The decision never depends on timing or on the order in which
/// nodes start (docs/internals/founding.md).
/// </remarks>
/// <param name="network">The transport.</param>
/// <param name="guard">Authenticates callers and provides this node's credential. Null without authentication.</param>
/// <param name="time">The clock for the polling delays.</param>
/// <param name="log">Receives a warning whenever the reason for waiting changes.</param>
internal sealed class BootstrapCoordinator(INetwork network, INodeGuard? guard, TimeProvider time, Action<string> log)
    : IEndpointHost
{
    // The limit on remembered members that contacted this node. A few are enough, since more would lead to the same
    // cluster.
    private const int DiscoveredMax = 8;

    // What embedded nodes report, whose formats don't depend on the release. Servers report more.
    private const byte NoFormat = 4;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly HashSet<NodeAddress> _configured = [];
    private readonly HashSet<NodeAddress> _discovered = [];
    private bool _shouldBootstrap;
    private bool _isBootstrapping;
    private string _reason = "The node has just started.";
    private bool _hasWarned;
    private long _began;
    private (MemberKind Kind, string Backup) _own = (MemberKind.Voter, "");

    /// <summary>
    /// If set, receives the reasons that are normal while the other nodes start. Such a reason becomes a warning only
    /// after <see cref="NetworkEvent.StartupGrace"/>.
    /// </summary>
    internal Action<string>? LogProgress { private get; init; }

    /// <summary>
    /// A random id of this process, which lets a node detect that it has contacted itself at another address.
    /// </summary>
    internal ulong InstanceId { private get; init; } =
        BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>This node's advertised address.</summary>
    internal required NodeAddress Address { get; init; }

    /// <summary>The address to listen on, if different from <see cref="Address"/>.</summary>
    internal NodeAddress? Listen { private get; init; }

    /// <summary>
    /// The peer list of a node whose peers all want to bootstrap. Such a node bootstraps only if it is one of the
    /// peers, and enough of them are waiting. Null if an operator chooses the bootstrapping node.
    /// </summary>
    internal PeerDiscovery? Peers { private get; init; }

    /// <summary>
    /// The nodes that may belong to a cluster. May be empty, because members that contact this node are probed too.
    /// </summary>
    internal required IReadOnlyCollection<NodeAddress> Join
    {
        init => _configured.UnionWith(value);
    }

    /// <summary>Whether to bootstrap a cluster if none exists.</summary>
    internal required bool ShouldBootstrap
    {
        init => _shouldBootstrap = _isBootstrapping = value;
    }

    ClusterId IHelloPolicy.Cluster => default;

    Credential? IHelloPolicy.Credential => guard?.Credential;

    ILogins? IHelloPolicy.Logins => guard;

    /// <summary>Whether the node is not currently waiting.</summary>
    internal bool IsOver { get; private set; } = true;

    /// <summary>
    /// The newest format of replicated data that this node supports. The SQLite server reports its newest rule set.
    /// </summary>
    internal byte Format { private get; init; } = NoFormat;

    /// <summary>The other waiting nodes, once each, if this node has decided to bootstrap; otherwise empty.</summary>
    internal PeerProbeResult[] Others { get; private set; } = [];

    // A restored node sorts before every empty rival. Release 0.6.0 compares the same strings.
    private string RankedAddress => _own.Backup.Length > 0 ? $" {Address}" : Address.ToString();

    /// <summary>Sets what the peers learn about this node. Call before <see cref="WaitAsync"/>.</summary>
    /// <param name="kind">The role in which the node would join.</param>
    /// <param name="backup">The restored backup, or empty. A restore is a request to bootstrap.</param>
    internal void Introduce(MemberKind kind, string backup)
    {
        _own = (kind, backup);
        _shouldBootstrap = _isBootstrapping =
            kind != MemberKind.Witness && (_shouldBootstrap || (backup.Length > 0 && kind == MemberKind.Voter));
    }

    /// <summary>Creates the endpoint that responds to the probes of other nodes.</summary>
    internal Endpoint CreateEndpoint()
    {
        var options = new EndpointOptions
        {
            Node = WaitingCall.Expected,
            Incarnation = new Incarnation(1),
            Listen = Listen ?? Address,
            Advertised = Address,
        };
        return new Endpoint(options, network, time, new SeededRandom(InstanceId), this);
    }

    /// <summary>Waits indefinitely for a decision.</summary>
    /// <returns>The address of a member to join through, or null if this node should bootstrap.</returns>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    internal async Task<NodeAddress?> WaitAsync(CancellationToken cancellation)
    {
        await using Endpoint endpoint = CreateEndpoint();
        await endpoint.StartAsync(cancellation);
        IsOver = false;
        _began = time.GetTimestamp();
        TimeSpan pause = PauseMin;
        while (true)
        {
            if (await ProbeAllAsync(cancellation) is { } decided)
            {
                IsOver = true;
                return decided.Join;
            }

            await Task.Delay(pause, time, cancellation);
            pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
        }
    }

    // A node announces that it is bootstrapping before probing the others, and proceeds only if none of them announces
    // the same. So at most one of two competing nodes bootstraps. The node whose address sorts first keeps the
    // announcement, and the other withdraws.
    private async Task<(NodeAddress? Join, bool IsDecided)?> ProbeAllAsync(CancellationToken cancellation)
    {
        (NodeAddress[] peers, string unresolved) = Peers is null ? ([], "") : await Peers.ResolveAsync(cancellation);
        NodeAddress[] addresses;
        int configuredCount;
        bool wasBootstrapping;
        lock (_gate)
        {
            addresses = [.. _configured.Union(peers).Union(_discovered)];
            configuredCount = _configured.Union(peers).Count();
            wasBootstrapping = _isBootstrapping;
        }

        PeerProbeResult[] found = await ContextTasks.WhenAllAsync(
            addresses.Select((address, at) => ProbeAsync(address, isHeard: at >= configuredCount, cancellation))
        );

        // Joining through a peer that permanently rejects this node fails startup with the peer's error. Allow that
        // only for addresses from the operator, not for one learned from an unverified handshake.
        PeerProbeResult? caller = Array.Find(found[configuredCount..], static each =>
            each is { IsJoinable: true, Trouble.Length: 0 }
        );
        string warning = caller is null ? "" : ReasonNotToJoin(found[..configuredCount], caller);
        PeerProbeResult[] known =
            caller is not null && warning.Length == 0
                ? [.. found[..configuredCount], caller]
                : found[..configuredCount];
        if (known.Where(static each => each.IsJoinable).MinBy(static each => each.Trouble.Length) is { } member)
        {
            if (_own.Backup.Length > 0)
            {
                log(
                    $"{member.Address} runs a cluster that was restored from the same backup ({_own.Backup}). "
                        + "This node discards its copy of the backup, and joins that cluster."
                );
            }

            return (member.Address, true);
        }

        PeerProbeResult? restored = FindOtherBackup(found);
        WaitingReply[] rivals =
        [
            .. found
                .Select(static each => each.Waiting)
                .OfType<WaitingReply>()
                .Where(each => each.IsFounding && each.Life != InstanceId),
        ];
        bool hasAll = Array.TrueForAll(found, static each => each.Waiting is not null);
        string shortage =
            unresolved.Length > 0 ? unresolved
            : restored is not null
                ? $"{restored.Address} has restored a backup, so a voter with that backup must start the cluster."
            : Array.Find(found, static each => each.IsOlder) is { } older
                ? $"{older.Address} runs an older release of Graft, and couldn't join a cluster that this node "
                    + "bootstraps. Install the same release on all nodes of a new cluster."
            : hasAll ? DescribeShortage(found[..configuredCount])
            : "";
        if (wasBootstrapping && hasAll && shortage.Length == 0 && rivals.Length == 0 && HasProbedAll(addresses))
        {
            Others =
            [
                .. found
                    .Where(each => each.Waiting!.Value.Life != InstanceId)
                    .DistinctBy(static each => each.Waiting!.Value.Life),
            ];
            return (null, true);
        }

        lock (_gate)
        {
            _isBootstrapping = _shouldBootstrap && restored is null && !Array.Exists(rivals, IsBefore);
        }

        ReportReason(found, rivals, $"{warning} {shortage}".Trim());
        return null;
    }

    // Returns a waiting peer that has restored a backup, if this node has none.
    private PeerProbeResult? FindOtherBackup(PeerProbeResult[] found)
    {
        PeerProbeResult? other = Array.Find(found, each =>
            each is { Waiting: not null, Backup.Length: > 0 } && each.Backup != _own.Backup
        );
        return other is null || _own.Backup.Length == 0
            ? other
            : throw new IOException(
                $"The peers have restored different backups: this node has one of {_own.Backup}, but {other.Address} "
                    + $"has one of {other.Backup}. Empty the data directories that contain the wrong backup."
            );
    }

    // The announcements exclude a second bootstrap only among nodes that probe each other. A DNS name may list only
    // some of the nodes, and no node probes one that the list omits. Count advertised addresses, because a node may
    // respond at several IP addresses.
    private string DescribeShortage(PeerProbeResult[] waiting)
    {
        if (Peers is null)
        {
            return "";
        }

        WaitingReply[] replies = [.. waiting.Select(static each => each.Waiting!.Value)];
        int count = replies.Select(static each => each.Address).Distinct(StringComparer.Ordinal).Count();
        return !Array.Exists(replies, each => each.Life == InstanceId)
                ? $"This node ({Address}) is not one of the Peers, so it waits for them to bootstrap the cluster."
            : count < Peers.Expected ? $"Found {count} of the {Peers.Expected} nodes that bootstrapping requires."
            : "";
    }

    // Returns why this node must not yet join a member that contacted it, or an empty string. A member that knows the
    // secret belongs to the right cluster. Without a secret, the member may belong to another cluster that once had a
    // node at this address. Any configured node may belong to the right cluster, so each must first report having no
    // data.
    private string ReasonNotToJoin(PeerProbeResult[] named, PeerProbeResult caller) =>
        guard?.Credential is not null || Array.TrueForAll(named, static each => each.Waiting is not null)
            ? ""
            : $"{caller.Address} of cluster {caller.Cluster} expects a node at this address. "
                + $"To join that cluster, {DescribeJoin(caller.Address)}.";

    private string DescribeJoin(NodeAddress member) =>
        Peers is null ? $"start this node with -c {member}" : $"add {member} to Peers";

    private bool IsBefore(WaitingReply rival) =>
        string.CompareOrdinal(rival.Address, RankedAddress) is var order
        && (order < 0 || (order == 0 && rival.Life < InstanceId));

    // During the probes, an operator may have added a node, or a member may have contacted this one.
    private bool HasProbedAll(NodeAddress[] probed)
    {
        lock (_gate)
        {
            return _configured.Union(_discovered).All(probed.Contains);
        }
    }

    // Connect as an ordinary client first, because a member would reject and log a handshake meant for a waiting node.
    private async Task<PeerProbeResult> ProbeAsync(NodeAddress address, bool isHeard, CancellationToken cancellation)
    {
        // Any peer can claim an address in a handshake. Binding the proof to that address makes it useless to a peer
        // there that doesn't know the secret.
        var caller = new CallConnectionOptions { Credential = guard?.Credential, BindsProofToAddress = isHeard };
        try
        {
            await using CallConnection connection = await CallConnection.OpenAsync(
                caller,
                network,
                address,
                time,
                cancellation
            );
            if (_own.Backup.Length > 0 && !await HasSameBackupAsync(connection, cancellation))
            {
                return new PeerProbeResult(address)
                {
                    IsRejected = true,
                    Trouble =
                        $"This node has restored a backup, but {address} runs cluster {connection.Server.Cluster}. "
                        + "To complete the restore, stop the nodes of that cluster and empty their data directories. "
                        + "To join that cluster instead, empty this node's data directory.",
                };
            }

            CallReply reply = await connection.CallAsync(
                CallMethod.Describe,
                GraftNode.DefaultGroup,
                default,
                ProbeTimeout,
                cancellation
            );

            // A cluster without a leader can't admit members. A join attempt wouldn't help and would hinder recovery.
            return GroupInfo.TryRead(reply.Body.Span) is { Leader: not null }
                ? new PeerProbeResult(address) { IsJoinable = true, Cluster = connection.Server.Cluster }
                : new PeerProbeResult(address)
                {
                    Trouble =
                        $"{address} belongs to cluster {connection.Server.Cluster}, which currently has no leader.",
                };
        }
        catch (HelloRefusedException refused)
        {
            return await ProbeWaitingAsync(caller, address, refused, cancellation);
        }
        catch (IOException failure)
        {
            return new PeerProbeResult(address)
            {
                Trouble = $"Can't determine whether {address} belongs to a cluster: {failure.Message}",
            };
        }
    }

    private async Task<bool> HasSameBackupAsync(CallConnection member, CancellationToken cancellation)
    {
        CallReply reply = await member.CallAsync(
            CallMethod.ProbeBackup,
            GraftNode.DefaultGroup,
            default,
            ProbeTimeout,
            cancellation
        );
        return reply.Status == ReplyStatus.Done && Encoding.UTF8.GetString(reply.Body.Span) == _own.Backup;
    }

    private async Task<PeerProbeResult> ProbeWaitingAsync(
        CallConnectionOptions caller,
        NodeAddress address,
        HelloRefusedException refused,
        CancellationToken cancellation
    )
    {
        try
        {
            await using CallConnection connection = await CallConnection.OpenAsync(
                caller with
                {
                    Expected = WaitingCall.Expected,
                },
                network,
                address,
                time,
                cancellation
            );
            CallReply reply = await connection.CallAsync(
                CallMethod.Wait,
                GraftNode.DefaultGroup,
                new WaitingCall(false, []).Encode(),
                ProbeTimeout,
                cancellation
            );
            bool isWaiting = WaitingReply.TryRead(reply.Body.Span, out WaitingReply waiting);
            CallReply check = await connection.CallAsync(
                CallMethod.CheckSwitch,
                GraftNode.DefaultGroup,
                default,
                ProbeTimeout,
                cancellation
            );
            ReadOnlyMemory<byte> details = check.Status == ReplyStatus.Done ? check.Body : default;

            // After any other status, such as Overloaded, the peer's release is still unknown.
            return isWaiting && (check.Status is ReplyStatus.Done or CallStatus.Failed)
                ? new PeerProbeResult(address)
                {
                    Waiting = waiting,
                    IsOlder = details.Span is not [var format, _, ..] || (format > NoFormat && format < Format),
                    IsLearner = details.Span is [_, 1, ..],
                    Backup = details.Span is [_, _, .. var backup] ? Encoding.UTF8.GetString(backup) : "",
                }
                : new PeerProbeResult(address)
                {
                    Trouble = $"{address} sent an invalid response to the bootstrap probe.",
                };
        }
        catch (HelloRefusedException other) when (other.Refusal.Code == RefusalCode.OtherNode)
        {
            // The peer is a member. If the peer's rejection is permanent, the join is rejected the same way and startup
            // fails.
            string advice =
                caller.BindsProofToAddress && refused.Refusal.Code == RefusalCode.Unauthorized
                    ? $" If that node is a member of the cluster to join, {DescribeJoin(address)}."
                    : "";
            return new PeerProbeResult(address)
            {
                IsJoinable = !refused.Refusal.IsPassing && _own.Backup.Length == 0,
                Trouble = $"{refused.Message}{advice}",
                IsRejected = !refused.Refusal.IsPassing,
            };
        }
        catch (IOException failure)
        {
            return new PeerProbeResult(address)
            {
                Trouble = $"Can't determine whether {address} belongs to a cluster: {failure.Message}",
                IsRejected = failure is HelloRefusedException { Refusal.IsPassing: false },
            };
        }
    }

    private void ReportReason(PeerProbeResult[] found, WaitingReply[] rivals, string warning)
    {
        IEnumerable<string> all = found.Select(static each => each.Trouble).Append(warning);
        string[] troubles = [.. all.Where(static each => each.Length > 0)];
        string reason =
            troubles.Length > 0 ? string.Join(' ', troubles)
            : rivals.Length > 0
                ? $"{rivals[0].Address.Trim()} has offered to bootstrap the cluster. Only one node will."
            : Peers is not null ? "No peer belongs to a cluster yet."
            : $"No cluster has been bootstrapped yet. To create one, run this command once: graft bootstrap -c "
                + string.Join(',', found.Select(static each => each.Address).Append(Address).Distinct().Order(ByText));
        bool needsOperator =
            warning.Length > 0
            || troubles.Length + rivals.Length == 0
            || Array.Exists(found, static each => each.IsRejected)
            || time.GetElapsedTime(_began) >= NetworkEvent.StartupGrace;
        Action<string>? progress = needsOperator ? null : LogProgress;
        lock (_gate)
        {
            if (_reason == reason && (_hasWarned || progress is not null))
            {
                return;
            }

            _reason = reason;
            _hasWarned = progress is null;
        }

        (progress ?? log)(
            $"{(_own.Backup.Length > 0 ? "This restored node waits for its peers." : WaitingCall.Refusal)} {reason}"
        );
    }

    private static readonly Comparer<NodeAddress> ByText = Comparer<NodeAddress>.Create(
        static (left, right) => string.CompareOrdinal(left.ToString(), right.ToString())
    );

    // A handshake's claims are unverified. So the address is probed like any other and must prove the secret, if there
    // is one.
    private void RecordCaller(Hello? hello)
    {
        if (hello is not { Cluster.Value: not 0, Advertised: { Port: > 0 } address })
        {
            return;
        }

        lock (_gate)
        {
            if (_discovered.Count < DiscoveredMax && !_configured.Contains(address))
            {
                _discovered.Add(address);
            }
        }
    }

    HelloRefusal? IHelloPolicy.Judge(Hello hello, IReadOnlyList<string> peerNames)
    {
        RecordCaller(hello);

        // Accept only callers that expect a waiting node. Others would mistake an accepted handshake for a member's.
        return hello is { Kind: ConnectionKind.Call, Expected: { } expected } && expected == WaitingCall.Expected
            ? guard?.Judge(hello)
            : new HelloRefusal(RefusalCode.NotReady, 0, 0, WaitingCall.Refusal);
    }

    ValueTask<CallReply> IEndpointHost.ServeAsync(CallRequest request, CancellationToken cancellation)
    {
        if (request.Method == CallMethod.CheckSwitch)
        {
            byte[] details =
            [
                Format,
                (byte)(_own.Kind == MemberKind.Learner ? 1 : 0),
                .. Encoding.UTF8.GetBytes(_own.Backup),
            ];
            return new(new CallReply(ReplyStatus.Done, details));
        }

        if (request.Method != CallMethod.Wait || !WaitingCall.TryRead(request.Body.Span, out WaitingCall call))
        {
            return new(new CallReply(CallStatus.Failed, default));
        }

        if (call.ShallFound && _own.Kind == MemberKind.Witness)
        {
            return new(new CallReply(ReplyStatus.Rejected, default));
        }

        lock (_gate)
        {
            // Peers need no request to bootstrap. A request must not override the reason why a peer doesn't compete.
            if (call.ShallFound && Peers is null)
            {
                // The list may include this node under any address. The node then responds to its own probe like any
                // other.
                _configured.UnionWith(call.Others);
                _isBootstrapping |= !_shouldBootstrap;

                // The earlier reason may advise running the command that has just sent this request.
                _reason = _shouldBootstrap ? _reason : "The node is checking that no other node has a cluster.";
                _shouldBootstrap = true;
            }

            return new(
                new CallReply(
                    ReplyStatus.Done,
                    new WaitingReply(_isBootstrapping, InstanceId, RankedAddress, _reason).Encode()
                )
            );
        }
    }

    void IEndpointHost.Happened(in NetworkEvent what) => RecordCaller(what.Hello);

    void IEndpointHost.Faulted(Exception exception) =>
        log($"A connection failed with an unexpected error. {exception}");

    // No node connects as a peer, because the cluster doesn't exist yet.
    void IEndpointHost.Received(PeerMessage message) => message.Release();

    void IEndpointHost.PeerConnected(NodeId node, Welcome welcome) { }

    void IEndpointHost.PeerLost(NodeId node, string why) { }

    void IEndpointHost.PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised) { }

    ISnapshotSource? IEndpointHost.FindSnapshot(GroupId group, EntryId last, NodeId asker) => null;
}
