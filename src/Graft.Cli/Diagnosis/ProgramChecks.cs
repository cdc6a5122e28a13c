using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Checks that the <c>graft run</c> application is healthy, and reports the nodes' notices about the application, such
/// as files that are not replicated.
/// </summary>
internal static class ProgramChecks
{
    internal static void Add(
        Checks checks,
        IReadOnlyList<(string Node, NodeReport Report)> reports,
        bool isIncomplete = false
    )
    {
        (string Node, NodeVitals Vitals)[] with =
        [
            .. reports
                .Select(static each => (each.Node, each.Report.Vitals))
                .Where(static each => each.Vitals.Program.Length > 0),
        ];
        if (with.Length == 0)
        {
            return;
        }

        ProgramVerdict verdict = ProgramVerdict.Of([.. with.Select(static each => each.Vitals)])!;
        string program = verdict.Name;
        string active = Array.Find(with, each => ReferenceEquals(each.Vitals, verdict.Active)).Node ?? "";
        checks.Add(
            verdict.State switch
            {
                ProgramState.Up => CheckLevel.Ok,
                ProgramState.Starting or ProgramState.Maintenance => CheckLevel.Warn,
                _ => CheckLevel.Fail,
            },
            $"{program} {verdict.Describe(active)}"
                + (isIncomplete && verdict.Active is null ? " that sent a report" : ""),
            verdict.State == ProgramState.Failing
                ? "the application's output is in that node's log. To repair the data, use graft exec or graft restore"
                : "",
            verdict.State == ProgramState.Failing ? "graft help run-health" : ""
        );
        foreach ((string node, NodeVitals vitals) in with)
        {
            if (vitals.ProgramFailures > 0)
            {
                checks.Add(CheckLevel.Warn, $"{program} {ProgramText.Failures(node, vitals)}", vitals.ProgramFailure);
            }

            if (vitals.ProgramFileProblem.Length > 0)
            {
                checks.Add(
                    CheckLevel.Fail,
                    $"{node} can't replicate the application's files",
                    vitals.ProgramFileProblem
                );
            }

            foreach (string note in vitals.ProgramNotes.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                checks.Add(CheckLevel.Warn, $"{node}: {note}");
            }
        }

        string[] without =
        [
            .. reports.Where(static each => each.Report.Vitals.Program.Length == 0).Select(static each => each.Node),
        ];
        if (without.Length > 0)
        {
            checks.Add(
                CheckLevel.Warn,
                $"{string.Join(", ", without)} can't run {program}",
                "the application doesn't run while such a node is the leader. Start all nodes with graft run"
            );
        }
    }
}
