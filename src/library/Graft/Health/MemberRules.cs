using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Checks that the members respond and keep up with the leaders.</summary>
internal static class MemberRules
{
    internal static readonly ConditionKind Down = new(
        "down",
        HealthQuestion.Write,
        "A member is not responding. For a learner, this only warns.",
        "Restart the node, or [replace its machine](replace-a-machine.md)."
    );

    internal static readonly ConditionKind Behind = new(
        "behind",
        HealthQuestion.Write,
        "A voter took more than 5 seconds to receive a log entry in one of its groups. Otherwise, this only "
            + "warns that a member is still joining or is more than 10,000 entries behind.",
        "Wait. If this persists, [check its disk and network](slow.md)."
    );

    internal static readonly ConditionKind FormerVoter = new(
        "former-voter",
        HealthQuestion.Write,
        "Under `graft run`, a removed or demoted node still votes on the application's data.",
        "Keep that node running, start the nodes that are down, and finish any upgrade."
    );

    internal static readonly ConditionKind EvenVoters = new(
        "even-voters",
        HealthQuestion.Write,
        "The number of voters is even.",
        "Add a voter, or demote one."
    );

    internal static readonly ConditionKind Changing = new(
        "membership-change",
        HealthQuestion.Write,
        "A membership change is in progress.",
        "Wait, and start the voters that are down."
    );

    internal static readonly ConditionKind Elections = new(
        "elections",
        HealthQuestion.Write,
        "A node has seen more than three leaders in ten minutes.",
        "[Check the disks and the network](slow.md)."
    );

    /// <summary>Why a node finds that its own log is behind in some group, which the observer may not cover.</summary>
    internal static readonly Fact OwnLag = new("behind");

    internal static readonly RuleSet Rules = new(
        Evaluate,
        [Down, Behind, FormerVoter, EvenVoters, Changing, Elections]
    );

    // Promotion is suggested for a learner that lags by less than CaughtUp entries. A member that lags by more than
    // FarBehind is busy or slow.
    private const ulong CaughtUp = 100;
    private const ulong FarBehind = 10_000;
    private const int ElectionsMax = 3;

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        MembersView? view = facts.Default.View;
        if (facts.Pages?.View?.DescribeVoterOutside(facts.Membership) is { } former)
        {
            const string Keep =
                "keep that node running. If this persists, start the nodes that are down, and finish any upgrade";
            yield return FormerVoter.Failing(former, Keep) with
            {
                Summary = former,
                Hint = "",
            };
        }

        if (view is not null && VoterCount.Of(facts).Voters is > 2 and int voters && voters % 2 == 0)
        {
            yield return EvenVoters.Warning(
                $"{voters} voters tolerate no more failures than {voters - 1} voters",
                "add a voter, or demote one to a learner"
            );
        }

        if (view is { IsChanging: true })
        {
            yield return Changing.Warning(
                "a membership change is in progress",
                "the change completes automatically once the new members have caught up and enough voters respond"
            );
        }

        if (facts.RecentElections > ElectionsMax)
        {
            yield return Elections.Warning(
                "the leader is changing frequently",
                "writes are blocked during each election",
                "graft help slow"
            );
        }

        foreach (MemberFacts member in facts.Members)
        {
            Condition? found =
                view?.Find(member.Id) is not { } seen ? WithoutView(member)
                : member.IsUp ? OfProgress(facts, view, seen, member)
                : OfSilence(facts, view, seen);
            if (found is not null)
            {
                yield return found.On(member);
            }
        }
    }

    // Without a leader, only the observer is known to be unable to reach the member.
    private static Condition? WithoutView(MemberFacts member) =>
        !member.IsUp ? Down.Warning($"{member.Name} is not responding")
        : member.Applied is { } applied
            ? Down.Ok($"{member.Name} is responding, and has applied the log up to index {Words.Number(applied.Value)}")
        : null;

    private static Condition OfSilence(ClusterFacts facts, MembersView view, MemberView member)
    {
        bool isAwaited = facts.Vitals.Exists(each => ScalingRules.SilentVoter.Text(each) == $"{member.Node}");
        (string advice, string command) = facts.Find(member.Node)?.Vitals is { Trouble.Length: > 0, IsHalted: false }
            ? ("the node is running, but has diverged. A restart doesn't help", "graft help replace-a-machine")
            : LostMember.Advice(view, member, facts.CommandSuffix, isAwaited);
        Condition down = Down.In(
            member.Member.IsVoter ? ConditionState.Failing : ConditionState.Warning,
            $"{MemberText.Name(member)} is not responding; last contact: {MemberText.LastContact(member, view.Leader)}",
            advice,
            command
        );

        // A restart doesn't help if the member's address belongs to another cluster, or if its release is refused.
        bool isMisdirected = facts.Vitals.Exists(static each =>
            each.AddressConflict.Length + each.OtherCluster.Length > 0
        );
        bool isExplained = isMisdirected || VersionRules.IsRefused(facts, member.Node);
        return down with { Duration = member.SilentFor, Hint = isExplained ? "" : $"{advice}: {command}" };
    }

    private static Condition? OfProgress(ClusterFacts facts, MembersView view, MemberView seen, MemberFacts member)
    {
        bool reportsLag = member.Member.IsVoter && OwnLag.Text(member.Vitals) is not null;
        (ulong lag, bool isLagging) = (seen.Lag, reportsLag);
        foreach (GroupFacts group in facts.Groups)
        {
            lag = Math.Max(lag, group.View?.FindProgress(member.Id)?.Lag ?? 0);
            isLagging |= group.IsLagging(member.Id);
        }

        if (!isLagging && ScalingRules.SilentVoter.Text(member.Vitals) is not null)
        {
            return null;
        }

        if (!isLagging && member.Member.Role == MemberRole.Learner && lag < CaughtUp)
        {
            return Behind.Ok(
                $"{member.Name} is a learner and has caught up",
                "to promote it to a voter:",
                $"graft member promote {MemberText.Unique(view, seen)}{facts.CommandSuffix}"
            );
        }

        if (!isLagging && lag <= FarBehind && member.Member.Role != MemberRole.Joining)
        {
            return null;
        }

        Condition behind = Behind.Warning(
            $"{member.Name} has not caught up with the leader"
                + (lag > 1 ? $": it is {Words.Number(lag)} entries behind" : ""),
            "the node has a slower disk or network than the others, or is catching up after downtime"
        );
        string summary =
            facts.Pages is not null && member.Vitals is { Program.Length: 0 }
                ? $"{member.Name} doesn't replicate the application's data (start it with graft run)"
                : $"{member.Name} has not caught up";
        behind = reportsLag ? behind.Unreliable(member) : behind;
        return isLagging ? behind with { State = ConditionState.Failing, Summary = summary, Hint = "" } : behind;
    }
}
