using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Tracks the members whose place this node takes after starting with an empty disk, and chooses the membership changes
/// that replace them (docs/internals/node.md, R12). Thread-safe.
/// </summary>
/// <remarks>
/// The IDs are stored until the replacement is complete. A restarted node can't look them up again, because it may have
/// been given the former address of a member that is only restarting.
/// </remarks>
internal sealed class Predecessors(NodeRuntime runtime, IDisk disk, NodeOptions options, NodeAddresses addresses)
{
    private const string File = "predecessors";

    // In election timeouts: how long a member must be silent to count as lost, and how long after this node's start a
    // response proves that the member is another process.
    private const int SilenceMin = 2;
    private const int OverlapMin = 10;

    private readonly Lock _gate = new();
    private readonly Instant _startedAt = runtime.Clock.Now;

    // Null unless a replacement is in progress. Empty if the node only has to request its promotion.
    private volatile NodeId[]? _nodes = disk.FileExists(File) ? Read(disk) : null;
    private bool _isOver;
    private bool _hasReportedWait;
    private volatile bool _replacesVoter;

    internal bool IsReplacing => _nodes is not null;

    /// <summary>The members that this node is replacing.</summary>
    internal IReadOnlyList<NodeId> Nodes => _nodes ?? [];

    /// <summary>Whether the replacement has a predecessor that hasn't turned out to be alive.</summary>
    private bool HasAny => _nodes is { Length: > 0 };

    private NodeId Self => runtime.Identity.Node;

    /// <summary>Records this node's predecessors in a group that the node is about to join.</summary>
    /// <param name="group">The group.</param>
    /// <param name="info">The group, as its leader describes it.</param>
    /// <param name="listed">The addresses of <see cref="NodeOptions.Peers"/>.</param>
    /// <exception cref="DiskException">The IDs could not be stored.</exception>
    internal void Detect(GroupId group, GroupInfo info, NodeAddress[] listed)
    {
        var search = new PredecessorSearch(info, options, addresses.Own, listed);
        Membership cluster = runtime.Find(GraftNode.DefaultGroup)!.View.Membership;
        IEnumerable<(NodeId Node, string Reason)> found =
            group == GraftNode.DefaultGroup
                ? search.InDefaultGroup()
                : search.InOtherGroup(cluster, isReplacing: HasAny && cluster.Contains(Self));
        foreach ((NodeId node, string reason) in found)
        {
            if (node != Self && Update(node, isPredecessor: true))
            {
                runtime.Events?.Noted(
                    group,
                    $"This node is new, and {reason} an existing member ({node}). It replaces that member, unless the "
                        + "member responds."
                );
            }
        }
    }

    /// <summary>Whether this node has taken a voter's place, so that its vote isn't an additional one.</summary>
    internal bool HasReplacedVoterIn(Membership cluster) => HasAny && (_replacesVoter || cluster.IsVoter(Self));

    /// <summary>Whether a predecessor is one of the given members.</summary>
    internal bool AreIn(Membership members) => Array.Exists(_nodes ?? [], members.Contains);

    /// <summary>Whether a group of which this node is a member needs a further change.</summary>
    internal bool IsPendingIn(Membership members) => AreIn(members) || AwaitsPromotion(members);

    /// <summary>Returns the next change to a group, or null if the node must wait.</summary>
    /// <param name="group">The group.</param>
    /// <param name="view">The members, as the leader sees them.</param>
    /// <param name="isFit">Whether the node may take over a lost member's vote.</param>
    /// <param name="mayAddVote">Whether the node may become an additional voter.</param>
    /// <exception cref="DiskException">The IDs could not be stored.</exception>
    internal MembershipChange? NextChange(GroupId group, MembersView view, bool isFit, bool mayAddVote)
    {
        foreach (MemberView member in ListIn(view).Where(member => IsAlive(view, member)))
        {
            Update(member.Node, isPredecessor: false);
        }

        MemberView[] lost = ListIn(view);
        MembershipChange removal = lost.Aggregate(MembershipChange.None, static (all, each) => all.Remove(each.Node));
        if (view.IsChanging || Array.Exists(lost, each => each.SilentFor <= options.ElectionTimeout * SilenceMin))
        {
            return null;
        }

        // The default group decides for all groups whether a member is lost.
        Membership cluster = runtime.Find(GraftNode.DefaultGroup)!.View.Membership;
        if (lost.Any(each => group == GraftNode.DefaultGroup ? MayBeMoving(view, each) : cluster.Contains(each.Node)))
        {
            return null;
        }

        bool takesVote = Array.Exists(lost, static each => each.Member.IsVoter);
        if (takesVote && group == GraftNode.DefaultGroup)
        {
            _replacesVoter = true;
        }

        // A witness can't wait beside its predecessor, because witnesses must remain a minority.
        if (view.Find(Self) is not { } own)
        {
            return options.JoinAs == MemberKind.Witness ? removal.AddWitness(Self) : null;
        }

        // One change transfers the vote, so that the number of voters never differs.
        bool canVote = isFit && own.Phase == CatchUpPhase.CaughtUp;
        if (takesVote && !own.Member.IsVoter && !Planted.PredecessorRemovedEarly)
        {
            return canVote ? removal.Promote(Self) : null;
        }

        return lost.Length > 0 ? removal
            : canVote && mayAddVote && AwaitsPromotion(view.Membership) ? MembershipChange.None.Promote(Self)
            : null;
    }

    /// <summary>Ends the replacement. Call once no group needs a change.</summary>
    /// <exception cref="DiskException">The file could not be deleted.</exception>
    internal void End()
    {
        lock (_gate)
        {
            if (IsReplacing)
            {
                disk.DeleteRootFile(File);
            }

            (_nodes, _isOver) = (null, true);
        }
    }

    /// <summary>Whether the node is a learner only because of a predecessor.</summary>
    internal bool AwaitsPromotion(Membership members) =>
        IsReplacing && options.JoinAs == MemberKind.Voter && members.Find(Self) is { Role: MemberRole.Learner };

    private MemberView[] ListIn(MembersView view) => [.. (_nodes ?? []).Select(view.Find).OfType<MemberView>()];

    // A member that has stored a configuration with this node has run after this node's ID was generated.
    private bool IsAlive(MembersView view, MemberView member) =>
        view.Membership.Contains(Self)
            ? member.Match >= view.Index
            : view.IsUp(member) && runtime.Clock.Now - _startedAt > options.ElectionTimeout * OverlapMin;

    // Addresses are reused, so this node may be an additional one that was given the address of a restarting member.
    // That is likely if their names differ, or if the cluster lacks a listed node even with this one. A member with
    // another address may be restarting in any case.
    private bool MayBeMoving(MembersView view, MemberView member)
    {
        int running = 1 + view.Members.Count(each => each.Node != Self && view.IsUp(each));
        bool isOtherNode =
            options.Name is { } name && member.Name.Length > 0 && member.Name != DefaultName.Of(member.Node)
                ? member.Name != name
                : running < ListedNodes.CountOf(options);
        bool isElsewhere = NodeAddress.TryParse(member.Address, out NodeAddress at, out _) && at != addresses.Own;
        bool mayBeMoving =
            member.SilentFor < MembershipSteps.LostAfter
            && (isElsewhere || (isOtherNode && runtime.Clock.Now - _startedAt < MembershipSteps.LostAfter));
        if (mayBeMoving && !Interlocked.Exchange(ref _hasReportedWait, true))
        {
            runtime.Events?.Noted(
                GraftNode.DefaultGroup,
                $"{member.Node} may be restarting at another address, so it is replaced only after a minute of "
                    + $"silence. If that member is lost, you can run: graft member remove {member.Node}"
            );
        }

        return mayBeMoving;
    }

    private bool Update(NodeId node, bool isPredecessor)
    {
        lock (_gate)
        {
            NodeId[] nodes = _nodes ?? [];
            if (_isOver || nodes.Contains(node) == isPredecessor)
            {
                return false;
            }

            nodes = isPredecessor ? [.. nodes, node] : Array.FindAll(nodes, each => each != node);
            byte[] content = new byte[nodes.Length * sizeof(ulong)];
            for (int i = 0; i < nodes.Length; i++)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(i * sizeof(ulong)), nodes[i].Value);
            }

            disk.ReplaceRootFile(File, content);
            _nodes = nodes;
            return true;
        }
    }

    private static NodeId[] Read(IDisk disk)
    {
        ReadOnlySpan<byte> content = disk.ReadIfExists(File, Membership.MembersMax * sizeof(ulong));
        var nodes = new NodeId[content.Length / sizeof(ulong)];
        for (int i = 0; i < nodes.Length; i++)
        {
            nodes[i] = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(content[(i * sizeof(ulong))..]));
        }

        return nodes;
    }
}
