using Graft.Network;

namespace Graft;

/// <summary>Checks that the members' state machines execute and apply writes.</summary>
internal static class StateRules
{
    /// <summary>The longest time for which a group's state machine has been behind, or busy with a request.</summary>
    internal static readonly Fact ApplyDelayTicks = new("apply-delay");

    /// <summary>Present while a state machine stays behind its leader's.</summary>
    internal static readonly Fact IsBehind = new("apply-behind");

    /// <summary>Names the named databases in which a slow request keeps other writes waiting.</summary>
    internal static readonly Fact BlockedDatabases = new("blocked-databases");

    /// <summary>The ID of that request in the first of those databases.</summary>
    internal static readonly Fact BlockingDatabaseWork = new("blocked-databases-work");

    internal static readonly ConditionKind Trouble = new(
        "trouble",
        HealthQuestion.Write,
        "A node has stopped applying writes, or the nodes' data has diverged.",
        "Follow the runbook for [a halted node](crash-loop.md) or for [divergence](different-data.md)."
    );

    internal static readonly ConditionKind ApplyLag = new(
        "apply-lag",
        HealthQuestion.Write,
        "A node's state machine has been blocked, or behind the committed entries, for more than 5 seconds. For a "
            + "learner, this only warns.",
        "Wait. If this persists, [look for a slow disk or a slow command](slow.md)."
    );

    internal static readonly ConditionKind Copies = new(
        "copies",
        HealthQuestion.Write,
        "A witness is standing in for a member, so too few nodes have the latest writes.",
        "Bring the member back, or add a new one."
    );

    internal static readonly ConditionKind Damage = new(
        "damage",
        HealthQuestion.Write,
        "The database is damaged on all nodes.",
        "[Restore a backup](backup.md), or restore the archive to an earlier time."
    );

    internal static readonly ConditionKind Repair = new(
        "repair",
        HealthQuestion.Write,
        "A node has repaired damaged data in the last day.",
        "Check its disk."
    );

    internal static readonly ConditionKind Executor = new(
        "executor",
        HealthQuestion.Write,
        "A node can't execute writes, for example because it has another build of SQLite or lacks an extension.",
        "Restart it with the same release, library and settings as the other nodes."
    );

    internal static readonly ConditionKind Blocked = new(
        "blocked",
        HealthQuestion.Write,
        "A request has kept other writes waiting for more than 5 seconds.",
        "Wait for the request, or stop it with `graft cancel`. In an embedded node, call `SqliteDatabase.Cancel`."
    );

    internal static readonly ConditionKind Refused = new(
        "refused",
        HealthQuestion.Write,
        "A node refuses a write that has repeatedly crashed it.",
        "Stop the client from retrying the write."
    );

    internal static readonly RuleSet Rules = new(
        Evaluate,
        [Trouble, ApplyLag, Copies, Damage, Repair, Executor, Blocked, Refused]
    );

    private const string Help = "graft help damage";

    /// <summary>Returns whether every running member with data has stopped applying writes.</summary>
    internal static bool AreAllHalted(ClusterFacts facts) =>
        facts.Members.Any(static member => member.Vitals is { IsHalted: true })
        && facts.Members.All(static member =>
            member is { IsUp: false } or { Member.IsWitness: true } or { Vitals.IsHalted: true }
        );

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        // All nodes have the same pages, so one report of damage stands for all.
        if (facts.Vitals.Find(static vitals => vitals.Damage.Length > 0) is { } damaged)
        {
            yield return Damage
                .Failing(
                    $"the database is damaged on all nodes: {damaged.Damage}",
                    "requests that read the damaged pages fail. Restore a backup, or restore the archive to a time "
                        + "before the damage",
                    Help
                )
                .Announced("the database is damaged on all nodes");
        }

        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            foreach (Condition found in OfApplying(member, vitals).Concat(OfExecuting(facts, member, vitals)))
            {
                yield return found.On(member);
            }
        }
    }

    private static IEnumerable<Condition> OfApplying(MemberFacts member, NodeVitals vitals)
    {
        string node = member.Name;
        if (vitals.Trouble.Length > 0 || vitals.IsHalted)
        {
            Condition trouble = Trouble
                .Failing($"{node} has stopped applying writes, or reports replica divergence", vitals.Trouble)
                .Announced($"{node} has stopped applying writes, or has diverged from the other nodes");
            yield return vitals.IsHalted ? trouble.UnfitToLead(member) : trouble;
        }

        var delay = new TimeSpan(ApplyDelayTicks.Number(vitals) ?? 0);
        bool isOverdue = delay > MembersView.CatchUpTimeout;
        if (!vitals.IsHalted && (isOverdue || IsBehind.Text(vitals) is not null))
        {
            yield return ApplyLag
                .In(
                    member.Member.IsVoter ? ConditionState.Failing : ConditionState.Warning,
                    isOverdue
                        ? $"{node} has not applied writes for {Durations.Roughly(delay)}, or is that far behind"
                        : $"{node} has not applied writes as fast as the leader",
                    "its state machine is slow, blocked, or still loading. Writes wait while such a node is the leader",
                    "graft help slow"
                )
                .UnfitToLead(member);
        }

        if (vitals.MissingCopies > 0)
        {
            yield return OfCopies(node, vitals);
        }

        if (vitals.Repair.Length > 0)
        {
            string reason = $"{node} has repaired damaged data";
            yield return Repair.Warning(reason, vitals.Repair, "graft help damage").Announced(reason);
        }
    }

    private static IEnumerable<Condition> OfExecuting(ClusterFacts facts, MemberFacts member, NodeVitals vitals)
    {
        string node = member.Name;
        if (vitals.ExecutorProblem.Length > 0)
        {
            yield return Executor
                .Failing($"{node} can't execute writes", vitals.ExecutorProblem, Help)
                .UnfitToLead(member);
        }

        string? named = BlockingDatabaseWork.Text(vitals);
        if (vitals.BlockingWork.Length > 0 && vitals.BlockingWork != named)
        {
            // Before version 0.6.0, a node didn't report which database the request belongs to.
            string? database = DatabaseTotals.Bytes.Number(vitals) is null ? null : "database default";
            yield return OfBlocked(facts, node, vitals.BlockingWork, database);
        }

        if (named is not null)
        {
            yield return OfBlocked(facts, node, named, BlockedDatabases.Text(vitals)) with
            {
                IsLimitedToDatabases = true,
            };
        }

        if (vitals.RefusedCommand.Length > 0)
        {
            yield return Refused
                .Failing($"{node} refuses a write that has repeatedly crashed the node", vitals.RefusedCommand, Help)
                .Announced($"a write has repeatedly crashed {node}");
        }
    }

    private static Condition OfBlocked(ClusterFacts facts, string node, string work, string? databases)
    {
        string cancel = $"graft cancel {work}{facts.CommandSuffix}";
        string writes = databases is null ? "other writes" : $"other writes to {databases}";
        Condition blocked = Blocked.Failing(
            $"a slow request on {node} keeps {writes} waiting",
            "graft status shows the request. Wait for it, or cancel it:",
            cancel
        );
        return blocked with { Hint = $"a slow request keeps {writes} waiting; to stop it: {cancel}" };
    }

    private static Condition OfCopies(string node, NodeVitals vitals)
    {
        const string Latest = "a full copy of the latest writes";
        bool isSingle = vitals.IsSingleCopy == true;
        Condition copies = Copies.Failing(
            isSingle
                ? $"single copy: only {node} has {Latest}"
                : $"too few copies: only {Words.Number(vitals.FullCopies ?? 0)} nodes have {Latest}",
            $"a witness is standing in for an unavailable member. Without {(isSingle ? node : "those nodes")}, "
                + $"no leader can be elected, and losing {(isSingle ? "its disk" : "their disks")} would lose "
                + "these writes. Bring the missing member back, or add a new one",
            "graft help failures"
        );
        return isSingle ? copies.Announced($"single copy: only the leader has {Latest}") : copies;
    }
}
