using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Distinguishes a node that has restarted or moved from a copy of a node that is still running. Thread-safe.
/// </summary>
/// <remarks>
/// The lock on a data directory keeps two processes from using it at once. If another process responds with the ID of
/// a node that is waiting for our response, there are two directories. Addresses prove nothing, because a node may
/// have several. Neither does recent traffic, which may have been in transit when its sender exited.
/// </remarks>
internal sealed class CopyDetector(Endpoint endpoint, AcceptedConnections connections)
{
    private const int ClaimsMax = 4096;

    // When each process first asked for a peer connection while another process may have had its ID.
    private readonly Dictionary<(NodeId, NodeInstance), long> _claims = [];

    /// <summary>Returns whether a process with this node's identity is running at an address.</summary>
    internal static async Task<bool> IsOriginalAtAsync(
        Endpoint endpoint,
        NodeAddress address,
        CancellationToken cancellation
    )
    {
        (Welcome? found, RefusalCode? code) = await ProbeAsync(endpoint, endpoint.Options.Node, address, cancellation);

        // The node and the cluster are checked before credentials and limits, so only the original gets this far.
        return code is RefusalCode.Unauthorized or RefusalCode.Busy
            || (found is not null && !IsProvisional(found.Features));
    }

    private static async Task<(Welcome? Found, RefusalCode? Refusal)> ProbeAsync(
        Endpoint endpoint,
        NodeId node,
        NodeAddress address,
        CancellationToken cancellation
    )
    {
        // The probe must end well before the handshake that waits for it.
        using var timeout = new CancellationTokenSource(endpoint.Options.HelloTimeout * 0.4, endpoint.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            // Connect as a client, so that the probe leaves no record and causes no probe in return.
            await using CallConnection connection = await CallConnection.OpenAsync(
                new CallConnectionOptions
                {
                    Cluster = endpoint.Host.Cluster,
                    Expected = node,
                    Credential = endpoint.Host.Credential,
                },
                endpoint.Network,
                address,
                endpoint.Time,
                either.Token
            );
            Welcome found = connection.Server;
            return (found.Cluster == endpoint.Host.Cluster ? found : null, null);
        }
        catch (Exception failure) when (ConnectionFaults.Is(failure))
        {
            cancellation.ThrowIfCancellationRequested();
            return (null, (failure as HelloRefusedException)?.Refusal.Code);
        }
    }

    /// <summary>Checks an authorized handshake of any kind, because a copy could also forward writes.</summary>
    /// <returns>The refusal, or null if the sender may connect.</returns>
    internal async ValueTask<HelloRefusal?> CheckAsync(Hello hello)
    {
        if (hello.Node is not { } node || Planted.CopyEvictsOriginal)
        {
            return null;
        }

        var sender = NodeInstance.Of(hello);
        PeerRecord? member = connections.FindRecord(node);
        PeerRecord? connected = connections.FindReceiver(node)?.Record;
        if (member?.Instance.DiffersFrom(sender) == false || connected?.Instance.DiffersFrom(sender) == false)
        {
            return null;
        }

        // A stale node must learn the verdict before its wait for the handshakes ends, so don't probe first.
        if (member?.Validate(hello) is { } stale)
        {
            return stale;
        }

        // An ordinary restart needs no probe: the address is the same, and the old connections have closed.
        if (
            (member?.Advertised ?? endpoint.FindAddress?.Invoke(node)) is { } address
            && ((hello.Advertised ?? address) != address || connected is not null || IsLinkedToOther(node, sender))
        )
        {
            // A probe can outlast the sender's wait for its handshakes. This refusal extends that wait.
            if (hello.Kind == ConnectionKind.Peer && TryAddClaim(node, sender) && IsProvisional(hello.Features))
            {
                return RefuseForNow(node);
            }

            if (await FindOtherAsync(node, sender, address) is { } other)
            {
                // Unless the responder has taken part in the cluster, it may be the copy, such as one left by a move.
                return connections.FindRecord(node)?.Instance.DiffersFrom(other) == false
                    ? RefuseCopy(hello, other, address)
                    : RefuseForNow(node);
            }
        }

        return HearsOther(node, sender) ? RefuseForNow(node) : null;
    }

    /// <summary>Makes a verdict on a directory temporary while this node may itself be a copy.</summary>
    internal HelloRefusal? LimitVerdict(Hello hello, HelloRefusal? refusal) =>
        refusal?.Code is RefusalCode.EarlierLife or RefusalCode.OlderLog or HelloRefusal.CopiedDirectory
        && endpoint.IsProvisional()
            ? RefuseForNow(hello.Node!.Value)
            : refusal;

    internal static bool IsProvisional(ulong features) => (features & WireFeatures.Provisional) != 0;

    private bool TryAddClaim(NodeId node, NodeInstance sender)
    {
        lock (_claims)
        {
            if (_claims.Count >= ClaimsMax)
            {
                _claims.Clear();
            }

            return _claims.TryAdd((node, sender), endpoint.Time.GetTimestamp());
        }
    }

    private async Task<NodeInstance?> FindOtherAsync(NodeId node, NodeInstance sender, NodeAddress address)
    {
        if (
            await ProbeAsync(endpoint, node, address, endpoint.Stopping) is ({ } found, _)
            && NodeInstance.Of(found).DiffersFrom(sender)
        )
        {
            return NodeInstance.Of(found);
        }

        // The original may accept no new connection, and still respond to pings on the existing one.
        long since;
        lock (_claims)
        {
            since = _claims.GetValueOrDefault((node, sender), long.MaxValue);
        }

        return endpoint.FindPeer(node)?.FindResponderAfter(since) is { } linked && linked.DiffersFrom(sender)
            ? linked
            : null;
    }

    private bool IsLinkedToOther(NodeId node, NodeInstance sender) =>
        endpoint.FindPeer(node)?.Status is { IsConnected: true } link && link.Incarnation != sender.Incarnation;

    // The original may be running although the probe didn't reach it, for example if its name now resolves to the copy.
    private bool HearsOther(NodeId node, NodeInstance sender) =>
        connections.FindReceiver(node)?.Record is { Instance.Start: not 0 } other
        && other.Instance.DiffersFrom(sender)
        && endpoint.Time.GetElapsedTime(other.HeardAt) < endpoint.Options.PingInterval * 2;

    private static HelloRefusal RefuseCopy(Hello hello, NodeInstance running, NodeAddress address) =>
        new(
            HelloRefusal.CopiedDirectory,
            hello.Incarnation.Value,
            running.Incarnation.Value,
            $"{hello.Node} was already running at {address} when a copy of it connected."
        );

    private static HelloRefusal RefuseForNow(NodeId node) =>
        new(
            HelloRefusal.NodeIdInUse,
            0,
            0,
            $"Another process may still be running as {node}. If this persists, its data directory was copied; "
                + "stop the copy."
        );
}
