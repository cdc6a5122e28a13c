using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Checks that the <c>graft run</c> application is running, and reports the nodes' notices about the application, such
/// as files that are not replicated.
/// </summary>
internal static class ProgramChecks
{
    internal static void Add(Checks checks, IReadOnlyList<(string Node, NodeReport Report)> reports)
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

        string program = with[0].Vitals.Program;
        if (Array.Find(with, static each => each.Vitals.IsProgramUp == true) is { Node: { } place })
        {
            checks.Add(CheckLevel.Ok, $"{program} is running on {place}");
        }
        else
        {
            checks.Add(CheckLevel.Fail, $"{program} is not running on any node");
        }

        foreach ((string node, NodeVitals vitals) in with)
        {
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
