using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Keeps a starting node unready while the cluster has a silent voter that the node doesn't expect. That stops a
/// rollout before it costs the quorum. One node stays ready, so that clients are still served.
/// </summary>
internal sealed class ScaleDownGate(
    NodeRuntime runtime,
    Endpoint endpoint,
    PeerList? own,
    Func<TimeSpan, Task<MemberReport[]>> askPeers
)
{
    private const string Ready = "ready";
    private const string Waiting = "waiting";
    private const string Substitute = "substitute";
    private const string Unready = "unready";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly Fact Startup = new("startup");

    private volatile string? _reason = "The node is checking that the voters that it doesn't expect respond.";
    private volatile bool _isWaiting;
    private volatile bool _isSubstitute;
    private Instant _nextCheck;
    private Instant _substitutesAt = Instant.Never;

    /// <summary>Why the node must stay unready, or null. Thread-safe.</summary>
    internal string? Pending => ListSurplus().Length > 0 && !Planted.ReadyBesideUnlistedVoter ? _reason : null;

    /// <summary>Whether the node is ready only for as long as no other node is. Thread-safe.</summary>
    internal bool IsSubstitute => _isSubstitute && ListSurplus().Length > 0;

    /// <summary>Adds what the other nodes' gates need to a health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals, bool hasStarted)
    {
        bool canServe = Array.TrueForAll(runtime.AllGroups(), group =>
            group.View.Membership.Members.IsEmpty
            || runtime.Fitness.IsOutOfService(group)
            || (group.View.Leader is not null && runtime.Fitness.WhyNotPromote(group) is null)
        );
        string state =
            canServe && hasStarted ? (IsSubstitute ? Substitute : Ready)
            : canServe && _isWaiting ? Waiting
            : Unready;
        return Startup.Set(own?.Describe(vitals) ?? vitals, state);
    }

    /// <summary>Queries the other members. Call only if the node is otherwise ready. Calls must not overlap.</summary>
    internal async Task CheckAsync()
    {
        if ((Pending is null && !IsSubstitute) || (_isWaiting && runtime.Clock.Now < _nextCheck))
        {
            return;
        }

        _isWaiting = true;
        MemberReport[] live = Array.FindAll(await askPeers(MemberQueries.Timeout), static each =>
            each.Known is not null
        );
        _nextCheck = runtime.Clock.Now + Interval;
        NodeId[] silent = [.. ListSurplus().Except(live.Select(static each => each.Node))];
        if (silent.Length == 0 || MustSubstitute(live))
        {
            _isSubstitute = silent.Length > 0;
            _reason = null;
            return;
        }

        _reason =
            $"The cluster has more voters than this node's Peers option expects, and {silent[0]} at "
            + $"{AddressOf(silent[0])} doesn't respond. Start that member, or remove it if you have scaled the "
            + $"cluster down: graft member remove {silent[0]}";
        _isSubstitute = false;
    }

    // This node's restart may have cost the others their leader, so they get time to become ready again.
    private bool MustSubstitute(MemberReport[] live)
    {
        Instant now = runtime.Clock.Now;
        bool mayRecover = Array.Exists(live, static each =>
            Startup.Text(each.Vitals) == Unready || each.Known!.Leader is null
        );
        _substitutesAt = Array.Exists(live, ServesInstead)
            ? Instant.Never
            : Instant.Earlier(_substitutesAt, mayRecover ? now + GroupFitness.Limit : now);
        return now >= _substitutesAt;
    }

    // Of the nodes that wait here together, the one with the lowest ID serves. A witness can't serve reads.
    private bool ServesInstead(MemberReport other) =>
        other.Known is { Leader: not null } known
        && known.Membership.Find(other.Node) is { IsWitness: false }
        && Startup.Text(other.Vitals) switch
        {
            Substitute when !_isSubstitute => true,
            Waiting when _isSubstitute => false,
            Waiting or Substitute => other.Node.Value < runtime.Identity.Node.Value
                || known.Membership.Find(runtime.Identity.Node) is { IsWitness: true },
            var state => state == Ready,
        };

    // The other voters that the option may omit. A removal reaches the default group before the others.
    private NodeId[] ListSurplus()
    {
        if (own is null || runtime.Find(GraftNode.DefaultGroup) is not { } first)
        {
            return [];
        }

        NodeId[] voters =
        [
            .. runtime
                .AllGroups()
                .Where(group => group.View.Removed is null && !runtime.Fitness.IsOutOfService(group))
                .SelectMany(static group => group.View.Membership.Members.ToArray())
                .Where(static member => member.IsVoter)
                .Select(static member => member.Id)
                .Distinct(),
        ];
        IEnumerable<NodeId> others = first
            .View.Membership.Members.ToArray()
            .Select(static each => each.Id)
            .Except(voters);
        return own.ExpectsFewer(voters.Length, others.Select(AddressOf))
            ? Array.FindAll(voters, voter => voter != runtime.Identity.Node && !own.Contains(AddressOf(voter)))
            : [];
    }

    private NodeAddress? AddressOf(NodeId node) => endpoint.FindAddress?.Invoke(node);
}
