using Graft.Consensus;

namespace Graft;

/// <summary>Decides whether writes continue while a member restarts, and whether the member will start again.</summary>
internal static class RestartRules
{
    internal static readonly ConditionKind Spare = new(
        "restart",
        HealthQuestion.Restart,
        "Some group can't write without the node, or the node has the only copy of the latest writes. Only "
            + "`--can-restart` and `--can-stop` report this.",
        "Wait until the other voters are up and have caught up. With fewer than three voters, plan for downtime."
    );

    internal static readonly ConditionKind[] Kinds = [Spare];

    /// <param name="facts">The cluster.</param>
    /// <param name="conditions">The cluster's conditions.</param>
    /// <param name="capacity">The voters on which writes can rely.</param>
    /// <param name="node">The member, or null for any one member.</param>
    internal static IEnumerable<Condition> Evaluate(
        ClusterFacts facts,
        List<Condition> conditions,
        WriteCapacity capacity,
        NodeId? node
    )
    {
        List<Condition> own =
        [
            .. from member in facts.Members
            where facts.Default.View is not null && (node is null || member.Id == node)
            select Of(facts, capacity, member).On(member),
        ];
        if (node is { } id && facts.Find(id) is null)
        {
            own.Add(NotMember(id));
        }

        // A rolling restart must not move on before the previous node is back, even if the cluster could spare two.
        bool showsVoters = node is null || own.Exists(static condition => condition.FailsCheck);
        if (node is null && GroupRules.FindReplacing(facts) is { } successor)
        {
            own.Add(Spare.Failing($"{successor} is still replacing a member in some groups"));
        }

        return own.Concat(
            conditions.Where(condition =>
                condition.Kind.Question == HealthQuestion.Restart || condition.Kind == ApplicationRules.Files
                    ? condition.State != ConditionState.Ok
                        && condition.Kind != VersionRules.Upgrade
                        && (
                            node is null
                            || condition.Node is null
                            || condition.Node == node
                            || (showsVoters && condition.DisablesMember)
                        )
                    : condition.FailsCheck && (BlocksAll(condition.Kind) || (showsVoters && WeakensVoter(condition)))
            )
        );
    }

    /// <summary>Decides only whether the other members can do without this one, whatever state it is in.</summary>
    internal static IEnumerable<Condition> EvaluateStop(
        ClusterFacts facts,
        List<Condition> conditions,
        WriteCapacity capacity,
        NodeId node
    )
    {
        if (facts.Find(node) is not { } member)
        {
            return [NotMember(node)];
        }

        Condition own = OfAbsence(facts, capacity, member).On(member);
        IEnumerable<Condition> others = conditions.Where(condition =>
            condition.FailsCheck
            && condition.Node != node
            && condition.Kind != EvidenceRules.Gap
            && (BlocksAll(condition.Kind) || (own.FailsCheck && WeakensVoter(condition)))
        );
        return EvidenceRules.OfVoters(facts, except: member) is { } gap ? [own, gap, .. others] : [own, .. others];
    }

    private static Condition NotMember(NodeId node) => Spare.Unknown($"{node} is not a member of this cluster");

    private static Condition Of(ClusterFacts facts, WriteCapacity capacity, MemberFacts member)
    {
        Condition absence = OfAbsence(facts, capacity, member);
        if (absence.FailsCheck || member.Vitals is not null)
        {
            return absence;
        }

        string reason = $"the cluster can spare {member.Name}, but that node's files can't be checked";
        return member is { IsUp: true, IsOutOfReach: true }
            ? Spare.Warning(reason)
            : Spare.Unknown(reason, "if the node is down, start it, and read its log if it exits again");
    }

    private static Condition OfAbsence(ClusterFacts facts, WriteCapacity capacity, MemberFacts member)
    {
        List<GroupFacts> needing = facts.Groups.FindAll(group =>
            group.View?.Find(member.Id) is { Member.IsVoter: true } && !capacity.CanCommit(group, without: member)
        );
        if (needing.Count > 0)
        {
            string scope = needing.Exists(group => group == facts.Default || group == facts.Pages)
                ? ""
                : $" in {MemberText.Groups(needing.ConvertAll(static group => group.Id), facts.FindGroupName)}";
            return Spare.Failing(
                $"without {member.Name}, writes would stop{scope}",
                needing.Exists(static group => VoterCount.Of(group.View!).Voters < 3)
                    ? "a restart without downtime requires three voters"
                    : ""
            );
        }

        return member.Vitals?.IsSingleCopy == true
            ? Spare.Failing($"{member.Name} has the only copy of the latest writes")
            : Spare.Ok($"the cluster can spare {member.Name}");
    }

    private static bool BlocksAll(ConditionKind kind) =>
        kind == QuorumRules.NoQuorum
        || kind == QuorumRules.NoLeader
        || kind == GroupRules.Leaderless
        || kind == EvidenceRules.Gap
        || kind == EvidenceRules.GroupsUnknown
        || kind == ApplicationRules.Application
        || kind == ApplicationRules.Moving;

    private static bool WeakensVoter(Condition condition) =>
        condition.DisablesMember
        || condition.IsMemberUnreliable
        || condition.Kind == MemberRules.Down
        || condition.Kind == MemberRules.Behind
        || condition.Kind == GroupRules.Voters;
}
