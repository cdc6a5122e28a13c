namespace Graft.Consensus;

/// <summary>A cluster configuration (thesis §4): its voters, learners and departing members.</summary>
/// <remarks>
/// <para>
/// During a change of voters, the configuration is joint and has two halves: outgoing (the old voters) and incoming
/// (the new voters). Every quorum then needs a majority of both halves.
/// </para>
/// <para>
/// Instances are immutable, and equal if their members and epoch are. The constructor checks these invariants: (1)
/// members are unique and sorted by ID; (2) every <see cref="MemberRole.Leaving"/> member votes in the outgoing half;
/// (3) no member is <see cref="MemberRole.Leaving"/> outside a change, which follows from (2).
/// </para>
/// </remarks>
public sealed class Membership : IEquatable<Membership>
{
    /// <summary>The maximum number of members in an effective configuration.</summary>
    /// <remarks>
    /// 1,024 is far more than any practical cluster has, yet small enough for per-member values to fit on the stack.
    /// </remarks>
    public const int MembersMax = 1024;

    private readonly Member[] _members;
    private readonly NodeId[] _incoming;
    private readonly NodeId[] _outgoing;

    private Membership(Member[] members, Epoch epoch)
    {
        Epoch = epoch;
        for (int i = 0; i < members.Length; i++)
        {
            Invariant.Check(i == 0 || members[i - 1].Id < members[i].Id);
            Invariant.Check(members[i].Role != MemberRole.Leaving || members[i].VotesInOutgoing);
        }

        _members = members;
        _incoming = Array.ConvertAll(Array.FindAll(members, member => member.Role == MemberRole.Voter), member =>
            member.Id
        );
        _outgoing = Array.ConvertAll(Array.FindAll(members, member => member.VotesInOutgoing), member => member.Id);
    }

    /// <summary>
    /// The configuration without members, used by a node that has never heard from its cluster. Such a node does not
    /// campaign.
    /// </summary>
    public static Membership Empty { get; } = new([], Epoch.None);

    /// <summary>
    /// The epoch, which identifies the latest recovery from a lost quorum. Membership changes preserve it.
    /// </summary>
    public Epoch Epoch { get; }

    /// <summary>All members, sorted by ID.</summary>
    public ReadOnlySpan<Member> Members => _members;

    /// <summary>
    /// The voters of the incoming configuration, sorted by ID. Outside a change, these are all the voters.
    /// </summary>
    public ReadOnlySpan<NodeId> IncomingVoters => _incoming;

    /// <summary>The voters of the outgoing configuration, sorted by ID. Empty outside a change.</summary>
    public ReadOnlySpan<NodeId> OutgoingVoters => _outgoing;

    /// <summary>Whether a change is in progress, so that two majorities are needed.</summary>
    public bool IsJoint => _outgoing.Length > 0;

    /// <summary>The quorum rule of this configuration.</summary>
    public JointQuorum Quorum => new(new MajorityQuorum(_incoming.Length), new MajorityQuorum(_outgoing.Length));

    /// <summary>Creates a configuration that contains only the given voters.</summary>
    public static Membership Of(params ReadOnlySpan<ulong> voters)
    {
        var members = new Member[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            members[i] = new Member(new NodeId(voters[i]), MemberRole.Voter);
        }

        return Of(members);
    }

    /// <summary>Creates a configuration in the first epoch.</summary>
    /// <param name="members">The members, in any order and without duplicates.</param>
    /// <exception cref="ArgumentException">
    /// A member occurs twice, or a leaving member has no vote in the outgoing half.
    /// </exception>
    public static Membership Of(IEnumerable<Member> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        Member[] sorted = [.. members.OrderBy(member => member.Id)];
        for (int i = 0; i < sorted.Length; i++)
        {
            if (i > 0 && sorted[i - 1].Id == sorted[i].Id)
            {
                throw new ArgumentException(
                    $"Member {sorted[i].Id} is listed more than once. Members must be unique.",
                    nameof(members)
                );
            }

            if (sorted[i] is { Role: MemberRole.Leaving, VotesInOutgoing: false })
            {
                throw new ArgumentException(
                    $"Member {sorted[i].Id} is leaving, and so must be a voter in the outgoing configuration.",
                    nameof(members)
                );
            }
        }

        return new Membership(sorted, sorted.Length == 0 ? Epoch.None : Epoch.First);
    }

    /// <summary>Returns a configuration with the same members in the given epoch.</summary>
    public Membership In(Epoch epoch) => new(_members, epoch);

    /// <summary>Returns the member with the given ID, or null if there is none.</summary>
    public Member? Find(NodeId id)
    {
        int position = PositionOf(id);
        return position < 0 ? null : _members[position];
    }

    /// <summary>Whether the node is a member in any role.</summary>
    public bool Contains(NodeId id) => PositionOf(id) >= 0;

    /// <summary>Whether <paramref name="id"/> votes in either half.</summary>
    public bool IsVoter(NodeId id) => Find(id) is { IsVoter: true };

    /// <summary>
    /// Computes the configuration that results from <paramref name="change"/>, which is joint if the voters differ.
    /// </summary>
    /// <returns><see cref="MembershipRefusal.None"/>, or the reason why the change is invalid.</returns>
    public MembershipRefusal TryChange(MembershipChange change, out Membership next)
    {
        ArgumentNullException.ThrowIfNull(change);
        Invariant.Check(!IsJoint);
        next = this;
        var members = new SortedDictionary<NodeId, Member>();
        foreach (Member member in _members)
        {
            members.Add(member.Id, member);
        }

        var edited = new SortedSet<NodeId>();
        foreach (MembershipEdit edit in change.Edits)
        {
            if (!edited.Add(edit.Node))
            {
                return MembershipRefusal.EditedTwice;
            }

            MembershipRefusal refusal = Edit(members, edit);
            if (refusal != MembershipRefusal.None)
            {
                return refusal;
            }
        }

        return Conclude(members, out next);
    }

    /// <summary>Returns the configuration that follows the joint phase: the incoming half alone.</summary>
    public Membership LeaveJoint()
    {
        Invariant.Check(IsJoint);
        return new Membership(
            [
                .. _members
                    .Where(member => member.Role != MemberRole.Leaving)
                    .Select(member => member with { VotesInOutgoing = false }),
            ],
            Epoch
        );
    }

    public bool Equals(Membership? other) =>
        other is not null && Epoch == other.Epoch && _members.AsSpan().SequenceEqual(other._members);

    public override bool Equals(object? obj) => Equals(obj as Membership);

    public override int GetHashCode()
    {
        unchecked
        {
            int hash = _members.Length;
            foreach (Member member in _members)
            {
                hash = (hash * 31) + (int)member.Id.Value + ((int)member.Role << 8);
            }

            return hash;
        }
    }

    public override string ToString() => _members.Length == 0 ? "none" : string.Join(", ", _members);

    private int PositionOf(NodeId id)
    {
        for (int position = 0; position < _members.Length; position++)
        {
            if (_members[position].Id == id)
            {
                return position;
            }
        }

        return -1;
    }

    private static MembershipRefusal Edit(SortedDictionary<NodeId, Member> members, MembershipEdit edit)
    {
        bool isMember = members.TryGetValue(edit.Node, out Member member);
        bool isLearner = isMember && member.Role is MemberRole.Learner or MemberRole.Joining;
        switch (edit.Verb)
        {
            case MembershipVerb.Add or MembershipVerb.AddLearner or MembershipVerb.AddWitness:
                if (isMember)
                {
                    return MembershipRefusal.AlreadyMember;
                }

                MemberRole role = edit.Verb == MembershipVerb.AddLearner ? MemberRole.Learner : MemberRole.Joining;
                members.Add(edit.Node, new Member(edit.Node, role, IsWitness: edit.Verb == MembershipVerb.AddWitness));
                return MembershipRefusal.None;

            case MembershipVerb.Promote:
                members[edit.Node] = member with { Role = MemberRole.Voter };
                return !isMember ? MembershipRefusal.NotMember
                    : !isLearner ? MembershipRefusal.NotLearner
                    : MembershipRefusal.None;

            case MembershipVerb.Demote:
                members[edit.Node] = member with { Role = MemberRole.Learner };
                return !isMember ? MembershipRefusal.NotMember
                    : member.Role is not (MemberRole.Voter or MemberRole.Joining) ? MembershipRefusal.NotVoter
                    : MembershipRefusal.None;

            default:
                return members.Remove(edit.Node) ? MembershipRefusal.None : MembershipRefusal.NotMember;
        }
    }

    private MembershipRefusal Conclude(SortedDictionary<NodeId, Member> members, out Membership next)
    {
        next = this;
        NodeId[] voters =
        [
            .. members.Values.Where(member => member.Role == MemberRole.Voter).Select(member => member.Id),
        ];
        int witnesses = members.Values.Count(member => member.Role == MemberRole.Voter && member.IsWitness);
        if (voters.Length - witnesses == 0)
        {
            return MembershipRefusal.NoVoterLeft;
        }

        // Also check the state after all joining members are promoted. Otherwise a witness that can never be promoted
        // would silently wait forever.
        int joining = members.Values.Count(member => member.Role == MemberRole.Joining);
        int joiningWitnesses = members.Values.Count(member => member.Role == MemberRole.Joining && member.IsWitness);
        if (
            witnesses >= new MajorityQuorum(voters.Length).Size
            || witnesses + joiningWitnesses >= new MajorityQuorum(voters.Length + joining).Size
        )
        {
            return MembershipRefusal.TooManyWitnesses;
        }

        // Learners don't count toward any quorum, so a change that affects only learners needs no joint phase.
        if (!voters.AsSpan().SequenceEqual(_incoming))
        {
            foreach (NodeId id in _incoming)
            {
                bool stays = members.TryGetValue(id, out Member member);
                members[id] = stays
                    ? member with
                    {
                        VotesInOutgoing = true,
                    }
                    : new Member(id, MemberRole.Leaving, VotesInOutgoing: true, Find(id)!.Value.IsWitness);
            }
        }

        if (members.Count > MembersMax)
        {
            return MembershipRefusal.TooManyMembers;
        }

        next = new Membership([.. members.Values], Epoch);
        return next.Equals(this) ? MembershipRefusal.NothingToChange : MembershipRefusal.None;
    }
}
