using System.Collections.Immutable;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>Where a node without data waits: for a cluster that it can join, or for the word to found one.</summary>
/// <remarks>
/// If nobody answers, there may still be a cluster. So a node founds one only if it was told to, and only after each node that was named has said that it has no data
/// either. Neither a clock nor the order of the starts decides anything (docs/internals/founding.md).
/// </remarks>
/// <param name="network">What moves the bytes; it listens already.</param>
/// <param name="guard">Knows who may log in, and what this node logs in with.</param>
/// <param name="time">The clock of the pauses.</param>
/// <param name="tell">Takes a sentence whenever there is something new to say.</param>
internal sealed class WaitingRoom(INetwork network, INodeGuard guard, TimeProvider time, Action<string> tell) : IEndpointHost
{
    // Members of a cluster that look for a node here. More than a few of them lead to the same cluster.
    private const int HeardMax = 8;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly HashSet<NodeAddress> _named = [];
    private readonly HashSet<NodeAddress> _heard = [];
    private bool _isToFound;
    private bool _isFounding;
    private string _reason = "It has only just been started.";

    /// <summary>A number of this process: a node that asks itself by another name notices it by that.</summary>
    internal ulong Life { private get; init; } = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>Where others reach this node.</summary>
    internal required NodeAddress Address { get; init; }

    /// <summary>Nodes that may belong to a cluster. None is needed: the members of a cluster that look for this node are heard.</summary>
    internal required IReadOnlyCollection<NodeAddress> Join
    {
        init => _named.UnionWith(value);
    }

    /// <summary>It is to found a cluster, unless there is one.</summary>
    internal required bool IsToFound
    {
        init => _isToFound = _isFounding = value;
    }

    ClusterId IHelloPolicy.Cluster => default;

    Credential? IHelloPolicy.Credential => guard.Credential;

    ILogins? IHelloPolicy.Logins => guard;

    /// <summary>Whether there is nothing left to wait for.</summary>
    internal bool IsOver { get; private set; } = true;

    /// <summary>Waits for as long as it takes.</summary>
    /// <returns>The node of a cluster to join it through; null if this node is to found one.</returns>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    internal async Task<NodeAddress?> WaitAsync(CancellationToken cancellation)
    {
        var options = new EndpointOptions { Node = WaitingCall.Expected, Incarnation = new Incarnation(1), Listen = Address, Advertised = Address };
        await using var door = new Endpoint(options, network, time, new SeededRandom(Life), this);
        await door.StartAsync(cancellation);
        IsOver = false;
        TimeSpan pause = PauseMin;
        while (true)
        {
            if (await LookAroundAsync(cancellation) is { } decided)
            {
                IsOver = true;
                return decided.Join;
            }

            await Task.Delay(pause, time, cancellation);
            pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
        }
    }

    // A node shows that it is founding before it asks the others, and goes on only if none of them shows the same. So of two that were told to found, at most one does. The one
    // whose address comes first keeps showing it, and the other one gives way.
    private async Task<(NodeAddress? Join, bool IsDecided)?> LookAroundAsync(CancellationToken cancellation)
    {
        NodeAddress[] named;
        int told;
        bool wasFounding;
        lock (_gate)
        {
            named = [.. _named.Union(_heard)];
            told = _named.Count;
            wasFounding = _isFounding;
        }

        Neighbour[] found = await Task.WhenAll(
            named.Select((address, at) => AskAsync(address, isHeard: at >= told, cancellation)));

        // A node that refuses this one for good ends its start, which then says why. Only an operator's word is reason enough for that, and no hello of a stranger.
        Neighbour? caller = Array.Find(found[told..], static each => each is { IsJoinable: true, Trouble.Length: 0 });
        string doubt = caller is null ? "" : Doubt(found[..told], caller);
        Neighbour[] known = caller is not null && doubt.Length == 0 ? [.. found[..told], caller] : found[..told];
        if (known.Where(static each => each.IsJoinable).MinBy(static each => each.Trouble.Length) is { } member)
        {
            return (member.Address, true);
        }

        WaitingReply[] rivals = [.. found.Select(static each => each.Waiting).OfType<WaitingReply>().Where(each => each.IsFounding && each.Life != Life)];
        bool hasAll = Array.TrueForAll(found, static each => each.Waiting is not null);
        if (wasFounding && hasAll && rivals.Length == 0 && IsStillAll(named))
        {
            return (null, true);
        }

        lock (_gate)
        {
            _isFounding = _isToFound && !Array.Exists(rivals, IsBefore);
        }

        Note(found, rivals, doubt);
        return null;
    }

    // A member that knows the secret is of the right cluster. Without a secret it may belong to another one, which had
    // a node at this address before. If an operator has named nodes, one of them may belong to the right one, so each
    // has to say first that it has no data.
    private string Doubt(Neighbour[] named, Neighbour caller) =>
        guard.Credential is not null || Array.TrueForAll(named, static each => each.Waiting is not null) ? ""
        : $"{caller.Address} of cluster {caller.Cluster} looks for a node here. "
            + $"If that is the right cluster, start this node with -c {caller.Address}.";

    private bool IsBefore(WaitingReply rival) =>
        string.CompareOrdinal(rival.Address, Address.ToString()) is var order && (order < 0 || (order == 0 && rival.Life < Life));

    // Meanwhile somebody may have named another node, or a member of a cluster may have looked for this one.
    private bool IsStillAll(NodeAddress[] asked)
    {
        lock (_gate)
        {
            return _named.Union(_heard).All(asked.Contains);
        }
    }

    // A member is asked as any caller asks it: it would log a hello that it has to refuse.
    private async Task<Neighbour> AskAsync(NodeAddress address, bool isHeard, CancellationToken cancellation)
    {
        // Anybody can say hello and name an address. So the proof is worth nothing to whoever answers there, unless it
        // knows the secret itself.
        var caller = new CallConnectionOptions { Credential = guard.Credential, ProvesForAddress = isHeard };
        try
        {
            await using CallConnection connection =
                await CallConnection.OpenAsync(caller, network, address, time, cancellation);
            CallReply reply = await connection.CallAsync(CallMethod.Describe, GraftNode.DefaultGroup, default, Patience, cancellation);

            // A cluster without a leader takes nobody in. To belong to it would help nobody, and would be in the way of its recovery.
            return GroupInfo.TryRead(reply.Body.Span) is { Leader: not null }
                ? new Neighbour(address) { IsJoinable = true, Cluster = connection.Server.Cluster }
                : new Neighbour(address) { Trouble = $"{address} belongs to cluster {connection.Server.Cluster}, which nobody leads now." };
        }
        catch (HelloRefusedException refused)
        {
            return await AskWaitingAsync(caller, address, refused, cancellation);
        }
        catch (IOException failure)
        {
            return new Neighbour(address) { Trouble = $"{address} may belong to a cluster, and doesn't say: {failure.Message}" };
        }
    }

    private async Task<Neighbour> AskWaitingAsync(
        CallConnectionOptions caller, NodeAddress address, HelloRefusedException refused,
        CancellationToken cancellation)
    {
        try
        {
            await using CallConnection connection = await CallConnection.OpenAsync(
                caller with { Expected = WaitingCall.Expected }, network, address, time, cancellation);
            CallReply reply = await connection.CallAsync(CallMethod.Wait, GraftNode.DefaultGroup, new WaitingCall(false, []).Encode(), Patience, cancellation);
            return WaitingReply.TryRead(reply.Body.Span, out WaitingReply waiting)
                ? new Neighbour(address) { Waiting = waiting }
                : new Neighbour(address) { Trouble = $"{address} answers, and can't say what it waits for." };
        }
        catch (HelloRefusedException other) when (other.Refusal.Code == RefusalCode.OtherNode)
        {
            // A member. If it refuses this node for good, the join is refused in the same way, and the start ends.
            string advice = caller.ProvesForAddress && refused.Refusal.Code == RefusalCode.Unauthorized
                ? $" If it's a member of the right cluster, start this node with -c {address}." : "";
            return new Neighbour(address)
            {
                IsJoinable = !refused.Refusal.IsPassing, Trouble = $"{refused.Message}{advice}",
            };
        }
        catch (IOException failure)
        {
            return new Neighbour(address) { Trouble = $"{address} may belong to a cluster, and doesn't say: {failure.Message}" };
        }
    }

    private void Note(Neighbour[] found, WaitingReply[] rivals, string doubt)
    {
        IEnumerable<string> all = found.Select(static each => each.Trouble).Append(doubt);
        string[] troubles = [.. all.Where(static each => each.Length > 0)];
        string reason = troubles.Length > 0 ? string.Join(' ', troubles)
            : rivals.Length > 0 ? $"{rivals[0].Address} is founding a cluster."
            : $"Nobody has founded a cluster yet. To found one, once: graft bootstrap -c {string.Join(',', found.Select(static each => each.Address).Append(Address).Distinct().Order(ByText))}";
        lock (_gate)
        {
            if (_reason == reason)
            {
                return;
            }

            _reason = reason;
        }

        tell($"{WaitingCall.Refusal} {reason}");
    }

    private static readonly Comparer<NodeAddress> ByText = Comparer<NodeAddress>.Create(static (left, right) => string.CompareOrdinal(left.ToString(), right.ToString()));

    // What a hello says isn't proved. So the address is asked like any other, and has to prove that it knows the secret, if there is one.
    private void Hear(Hello? hello)
    {
        if (hello is not { Cluster.Value: not 0, Advertised: { Port: > 0 } address })
        {
            return;
        }

        lock (_gate)
        {
            if (_heard.Count < HeardMax && !_named.Contains(address))
            {
                _heard.Add(address);
            }
        }
    }

    HelloRefusal? IHelloPolicy.Judge(Hello hello, IReadOnlyList<string> peerNames)
    {
        Hear(hello);

        // Nodes of earlier releases would take a welcome for that of a member.
        return hello is { Kind: ConnectionKind.Call, Expected: { } expected } && expected == WaitingCall.Expected
            ? guard.Judge(hello)
            : new HelloRefusal(RefusalCode.NotReady, 0, 0, WaitingCall.Refusal);
    }

    ValueTask<CallReply> IEndpointHost.ServeAsync(CallRequest request, CancellationToken cancellation)
    {
        if (request.Method != CallMethod.Wait || !WaitingCall.TryRead(request.Body.Span, out WaitingCall call))
        {
            return new(new CallReply(CallStatus.Failed, default));
        }

        lock (_gate)
        {
            if (call.ShallFound)
            {
                // It may name this node too, by whatever name. That answers like any other.
                _named.UnionWith(call.Others);
                _isFounding |= !_isToFound;
                _isToFound = true;
            }

            return new(new CallReply(ReplyStatus.Done, new WaitingReply(_isFounding, Life, Address.ToString(), _reason).Encode()));
        }
    }

    void IEndpointHost.Happened(in NetworkEvent what) => Hear(what.Hello);

    void IEndpointHost.Faulted(Exception exception) => tell($"A connection failed in a way that nobody expected. {exception}");

    // Nobody connects as a peer: there is no cluster yet.
    void IEndpointHost.Received(PeerMessage message) => message.Release();

    void IEndpointHost.PeerConnected(NodeId node, Welcome welcome)
    {
    }

    void IEndpointHost.PeerLost(NodeId node, string why)
    {
    }

    void IEndpointHost.PeerHeard(NodeId node, Incarnation incarnation, NodeAddress? advertised)
    {
    }

    ISnapshotSource? IEndpointHost.FindSnapshot(GroupId group, EntryId last, NodeId asker) => null;
}
