using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks that leadership follows the leader priorities.</summary>
internal static class PriorityChecks
{
    /// <param name="checks">Receives the results.</param>
    /// <param name="reports">The nodes' health reports.</param>
    internal static void Add(Checks checks, IReadOnlyList<(string Node, NodeReport Report)> reports)
    {
        NodeVitals[] preferred =
        [
            .. from each in reports
            where each.Report.Vitals.LeaderPriority > 0
            select each.Report.Vitals with
            {
                Name = each.Node,
            },
        ];
        if (preferred.Length > 0)
        {
            checks.Add(CheckLevel.Ok, PriorityText.Summary(preferred));
        }

        foreach (string obstacle in PriorityText.Obstacles(preferred))
        {
            checks.Add(
                CheckLevel.Warn,
                obstacle,
                "the current leader keeps serving, and the node takes over automatically once the cause is gone",
                "graft help leader-priorities"
            );
        }
    }
}
