using Graft.Network;

namespace Graft;

/// <summary>Checks that the application of <c>graft run</c> is up, and that its files are replicated.</summary>
internal static class ApplicationRules
{
    internal static readonly ConditionKind Application = new(
        "application",
        HealthQuestion.Write,
        "The application of `graft run` is not up.",
        "See [application health](../run/run-health.md)."
    );

    internal static readonly ConditionKind Moving = new(
        "application-moving",
        HealthQuestion.Write,
        "The application is about to restart on the new leader.",
        "Wait a few seconds."
    );

    internal static readonly ConditionKind Failed = new(
        "application-failed",
        HealthQuestion.Write,
        "The application has recently failed on a node.",
        "Read the application's output in that node's log."
    );

    internal static readonly ConditionKind Files = new(
        "application-files",
        HealthQuestion.Write,
        "A node can't replicate one of the application's files, for example because of a limit.",
        "The condition names the file and the remedy."
    );

    internal static readonly ConditionKind Aside = new(
        "application-aside",
        HealthQuestion.Write,
        "A node has files with data that the cluster may lack.",
        "Adopt or delete the files that `graft doctor` lists."
    );

    internal static readonly ConditionKind Notice = new(
        "application-notice",
        HealthQuestion.Write,
        "A node has a notice about the application, such as a directory that isn't replicated.",
        "Follow the notice."
    );

    internal static readonly ConditionKind Missing = new(
        "application-missing",
        HealthQuestion.Write,
        "A node with data wasn't started with `graft run`.",
        "Start all nodes with `graft run`."
    );

    internal static readonly RuleSet Rules = new(
        Evaluate,
        [Application, Moving, Failed, Files, Aside, Notice, Missing]
    );

    private const string Help = "graft help run-health";

    /// <summary>Describes a machine's recent failures, such as "failed 3 times on ann, last 5s ago".</summary>
    internal static string DescribeFailures(string machine, NodeVitals own) =>
        $"failed {(own.ProgramFailures == 1 ? "once" : $"{own.ProgramFailures} times")} on {machine}, "
        + $"{(own.ProgramFailures == 1 ? "" : "last ")}{Durations.Roughly(own.ProgramFailedAgo ?? default)} ago";

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        if (ProgramVerdict.Of(facts.Vitals) is not { } verdict)
        {
            yield break;
        }

        yield return OfState(facts, verdict) with
        {
            Hint = "",
        };
        if (
            verdict.State == ProgramState.Up
            && facts.Default.View is { } view
            && facts.Pages?.View?.IsVotingFollower(view.Leader) == true
        )
        {
            const string Wait =
                "this normally takes a few seconds after a leadership change, and restarts the application";
            yield return Moving.Failing($"{verdict.Name} is about to move to the leader", Wait, Help) with
            {
                IsRoutine = true,
                Hint = "",
            };
        }

        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            foreach (Condition found in OfMachine(member, vitals))
            {
                yield return found with
                {
                    Member = member,
                    Hint = "",
                };
            }
        }

        if (facts.Reports.FindAll(static each => each.Vitals is { Program: "", IsWitness: false }) is [_, ..] without)
        {
            yield return Missing.Warning(
                $"{MemberText.Names(without)} can't run {verdict.Name}",
                "the application doesn't run while such a node is the leader. Start all nodes with graft run"
            );
        }
    }

    private static Condition OfState(ClusterFacts facts, ProgramVerdict verdict)
    {
        string active = facts.Reports.Find(each => ReferenceEquals(each.Vitals, verdict.Active))?.Member.Name ?? "";
        string reason = $"{verdict.Name} {verdict.Describe(active)}";
        Condition routine = Application.Failing(reason) with { IsRoutine = true };
        return verdict.State switch
        {
            ProgramState.Up => Application.Ok(reason),
            ProgramState.Failing => Application.Failing(
                reason,
                "the application's output is in that node's log. To repair the data, use graft exec or graft restore",
                Help
            ),
            ProgramState.Starting when verdict.Active is not { ProgramFailures: > 0 } => routine,
            ProgramState.Maintenance => routine,

            // A waiting node's first note is what it waits for.
            ProgramState.Waiting when verdict.Active is { ProgramNotes: { Length: > 0 } notes } => Application.Failing(
                reason
            ) with
            {
                Summary = $"{active}: {notes.Split('\n')[0].TrimEnd('.')}",
            },
            ProgramState.Standby when facts.Members.Any(static member => member is { IsUp: true, Vitals: null }) =>
                Application.Unknown($"{reason} that sent a report"),
            _ => Application.Failing(reason),
        };
    }

    private static IEnumerable<Condition> OfMachine(MemberFacts member, NodeVitals vitals)
    {
        if (vitals.ProgramFailures > 0)
        {
            yield return Failed.Warning(
                $"{vitals.Program} {DescribeFailures(member.Name, vitals)}",
                vitals.ProgramFailure
            );
        }

        if (vitals.ProgramFileProblem.Length > 0)
        {
            Condition files = Files.Failing(
                $"{member.Name} can't replicate the application's files",
                vitals.ProgramFileProblem
            );
            yield return ProgramVerdict.StateOf(vitals) == ProgramState.Up ? files : files.UnfitToLead(member);
        }

        if (vitals.ProgramUnreplicatedFiles is > 0 and long count)
        {
            yield return Aside.Warning(
                $"{member.Name} has {Words.Count(count, "file")} with data that may not be replicated"
            );
        }

        foreach (string note in vitals.ProgramNotes.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            // Release 0.6.0 runs the application on the old storage format, and has no other signal for that.
            yield return note.StartsWith("The upgrade can't finish", StringComparison.Ordinal)
                ? ConversionRules.Conversion.Warning(
                    $"{member.Name}: {note}",
                    "resolve this before the upgrade, because upgraded nodes start the application only after its "
                        + "databases have been converted"
                )
                : Notice.Warning($"{member.Name}: {note}");
        }
    }
}
