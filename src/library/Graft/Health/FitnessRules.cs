using System.Globalization;
using Graft.Network;

namespace Graft;

/// <summary>Reports voters that work but that a failover can't rely on, and groups that work on no node.</summary>
internal static class FitnessRules
{
    internal static readonly ConditionKind Stopping = new(
        "stopping",
        HealthQuestion.Write,
        "A voter is shutting down.",
        "Wait until it is back before you stop another node."
    );

    internal static readonly ConditionKind SlowVoter = new(
        "slow-voter",
        HealthQuestion.Write,
        "A voter's fsyncs are too slow for an election: they take longer than the election timeout, and longer than "
            + "about 2 seconds.",
        "[Use a faster or less busy disk](slow.md#disk-latency), or raise `--election-timeout`."
    );

    internal static readonly ConditionKind GroupHalted = new(
        "group-halted",
        HealthQuestion.Write,
        "A group other than the default group has stopped applying writes on all nodes. The nodes stay ready.",
        "Follow the runbook for [a halted node](crash-loop.md)."
    );

    internal static readonly Fact IsDraining = new("draining");

    /// <summary>The disk's steady fsync latency.</summary>
    internal static readonly Fact FsyncTicks = new("fsync-time");

    /// <summary>Names the groups that have halted on this node, and that run on no other node either.</summary>
    internal static readonly Fact HaltedGroups = new("halted-groups");

    internal static readonly RuleSet Rules = new(Evaluate, [Stopping, SlowVoter, GroupHalted]);

    // Elections support 2 seconds. The measurement also includes the write and the scheduling of its thread.
    private static readonly TimeSpan FsyncMax = TimeSpan.FromMilliseconds(2200);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<ClusterFacts.Report> voters = facts.Reports.FindAll(static each => each.Member.Member.IsVoter);

        // One report isn't enough, because the other nodes may still be applying the entry.
        List<string?> halted = voters
            .FindAll(static each => !each.Member.Member.IsWitness)
            .ConvertAll(static each => HaltedGroups.Text(each.Vitals));
        if (halted is [{ } groups, ..] && halted.TrueForAll(static each => each is not null))
        {
            string reason = $"{groups}: halted on all nodes, so writes fail";
            yield return GroupHalted.Failing(reason, "the other groups are not affected", "graft help crash-loop") with
            {
                Summary = reason,
                Hint = "",
            };
        }

        foreach ((MemberFacts member, NodeVitals vitals) in voters)
        {
            var fsync = new TimeSpan(FsyncTicks.Number(vitals) ?? 0);
            if (IsDraining.Text(vitals) is not null)
            {
                string reason = $"{member.Name} is shutting down";
                yield return Stopping.Failing(reason).Unreliable(member) with
                {
                    IsRoutine = true,
                    Summary = reason,
                    Hint = "",
                };
            }
            else if (voters.Count > 1 && fsync > FsyncMax && fsync > ElectionTimeoutOf(vitals))
            {
                yield return SlowVoter
                    .Failing(
                        $"the disk of {member.Name} is too slow for elections: fsyncs take {Durations.Format(fsync)}",
                        "an election that needs this node's vote may fail:",
                        "graft help slow"
                    )
                    .Unreliable(member);
            }
        }
    }

    private static TimeSpan ElectionTimeoutOf(NodeVitals vitals) =>
        int.TryParse(
            SharedSettingRules.ElectionTimeout.Text(vitals).AsSpan().TrimEnd("ms"),
            CultureInfo.InvariantCulture,
            out int milliseconds
        )
            ? TimeSpan.FromMilliseconds(milliseconds)
            : FsyncMax;
}
