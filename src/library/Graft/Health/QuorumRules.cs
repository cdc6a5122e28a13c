namespace Graft;

/// <summary>Decides whether the cluster can commit writes, now and after one more failure.</summary>
internal static class QuorumRules
{
    internal static readonly ConditionKind NoQuorum = new(
        "no-quorum",
        HealthQuestion.Write,
        "Fewer than a majority of the voters respond.",
        "Start the voters that are down. If they are lost, [recover from quorum loss](quorum-loss.md)."
    );

    internal static readonly ConditionKind NoLeader = new(
        "no-leader",
        HealthQuestion.Write,
        "A majority of the voters respond, but none is elected.",
        "Check the nodes' logs and the network between them."
    );

    internal static readonly ConditionKind LaggingQuorum = new(
        "lagging-quorum",
        HealthQuestion.Write,
        "Writes wait for a voter that hasn't caught up.",
        "Wait, or start the voters that are down."
    );

    internal static readonly ConditionKind Unwritable = new(
        "unwritable",
        HealthQuestion.Write,
        "A majority of the voters respond, but too few can store or execute writes.",
        "Resolve the voters' own conditions, such as `disk`."
    );

    internal static readonly ConditionKind Tolerance = new(
        "no-tolerance",
        HealthQuestion.Write,
        "One more failure can stop all writes.",
        "Resolve the voters' own conditions, or add voters."
    );

    internal static readonly ConditionKind SingleVoter = new(
        "single-voter",
        HealthQuestion.Write,
        "The cluster has only one voter.",
        "For fault tolerance, add two more nodes."
    );

    internal static readonly ConditionKind[] Kinds =
    [
        NoQuorum,
        NoLeader,
        LaggingQuorum,
        Unwritable,
        Tolerance,
        SingleVoter,
    ];

    /// <param name="facts">The cluster.</param>
    /// <param name="capacity">The voters on which writes can rely.</param>
    /// <param name="isVerified">Whether all facts that could lower the fault tolerance are known.</param>
    internal static IEnumerable<Condition> Evaluate(ClusterFacts facts, WriteCapacity capacity, bool isVerified)
    {
        var count = VoterCount.Of(facts);
        if (facts.Default.View is not { } view)
        {
            if (!facts.HearsLeader)
            {
                yield return WithoutLeader(facts, count);
            }

            yield break;
        }

        yield return NoLeader.Ok(
            $"{facts.Find(view.Leader)?.Name ?? view.Leader.ToString()} is the leader in term {view.Term.Value}"
        );
        int canLose = capacity.CountTolerance();
        string reason =
            $"{count.Up} of {Words.Count(count.Voters, "voter")} up; "
            + $"the cluster tolerates {Words.Count(canLose, "failure")}";
        if (canLose == 0)
        {
            yield return WithoutTolerance(facts, capacity, count, reason) with
            {
                Hint = "",
            };
        }
        else if (isVerified)
        {
            yield return Tolerance.Ok(reason);
        }
    }

    private static Condition WithoutTolerance(
        ClusterFacts facts,
        WriteCapacity capacity,
        VoterCount count,
        string reason
    )
    {
        if (!count.HasQuorum)
        {
            return NoQuorum.Failing(reason, "writes fail until a quorum of voters is up", "graft help no-quorum");
        }

        if (facts.Groups.Exists(capacity.WaitsForLaggingVoter))
        {
            return LaggingQuorum.Failing(reason, "writes wait until a lagging voter has caught up");
        }

        if (
            facts.Groups.Exists(group =>
                group.View is { } view && VoterCount.Of(view).HasQuorum && !capacity.CanCommit(group)
            )
        )
        {
            return capacity.FindDisabling(FormationRules.Forming) is { } forming
                ? Unwritable.Failing("writes fail, because the cluster is still forming", forming.Remedy)
                : Unwritable.Failing("writes fail, because too few voters can store or execute them");
        }

        return count.Voters < 3
            ? (count.Voters == 1 ? SingleVoter : Tolerance).Warning(
                reason,
                "one more failure stops all writes. A cluster with three voters tolerates one failure",
                "graft start ADDRESS -c PEER"
            )
            : Tolerance.Warning(
                reason,
                count.Spare == 0
                    ? "one more failure stops all writes"
                    : "only the voters that have caught up in every group, and can store and execute writes, count"
            );
    }

    private static Condition WithoutLeader(ClusterFacts facts, VoterCount count)
    {
        string reason =
            $"no leader: {count.Up} of {Words.Count(count.Voters, "voter")} reachable; "
            + $"a quorum requires {count.Needed}";
        MemberFacts[] missing =
        [
            .. facts.Members.Where(static member => member is { IsUp: false, Member.IsVoter: true }),
        ];
        string names = string.Join(" and ", missing.Select(static member => member.Name));

        // Members that the observer can't reach may still have their data, and may even be serving the cluster.
        string hint =
            missing.Length == 0
                ? $"all voters are reachable, but no leader has been elected: graft doctor{facts.CommandSuffix}"
                : $"check whether {names} {(missing.Length == 1 ? "is" : "are")} running, possibly at another "
                    + "address: graft help no-quorum";
        if (!count.HasQuorum)
        {
            const string Start =
                "the other voters may still be running, at other addresses or across a network partition. "
                + "Check their machines, and start any nodes that are down";
            return NoQuorum.Failing(reason, Start, "graft help no-quorum") with { Hint = hint };
        }

        // A witness doesn't vote for a node that lacks entries which the witness has acknowledged.
        if (
            facts.Members.Any(static member => member is { IsUp: true, Member.IsWitness: true })
            && Array.Exists(missing, static member => !member.Member.IsWitness)
        )
        {
            string wait =
                $"start {names}. Unless a leader is elected within seconds, no running node has a copy of the latest "
                + $"writes, and new writes must wait for {names}";
            return NoLeader.Failing(reason, wait) with { Hint = wait };
        }

        const string Network =
            "the voters are reachable from this machine, but may be unable to reach each other. "
            + "Check their logs and the network between them";
        return NoLeader.Failing(reason, Network) with { Hint = hint };
    }
}
