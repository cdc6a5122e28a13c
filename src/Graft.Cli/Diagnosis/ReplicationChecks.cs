using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Reports the alarms of effects replication, and recommends that mode to a cluster that can switch.</summary>
internal static class ReplicationChecks
{
    private const string Help = "graft help replication-modes";

    /// <param name="checks">Receives the results.</param>
    /// <param name="reports">The nodes' health reports.</param>
    /// <param name="commandSuffix">The suffix for suggested commands (<see cref="SeedList.CommandSuffix"/>).</param>
    internal static void Add(
        Checks checks,
        IReadOnlyList<(string Node, NodeReport Report)> reports,
        string commandSuffix
    )
    {
        // All nodes have the same pages, so one report of damage stands for all.
        if (
            reports.Select(static each => each.Report.Vitals.Damage).FirstOrDefault(static text => text.Length > 0) is
            { } damage
        )
        {
            checks.Add(
                CheckLevel.Fail,
                $"the database is damaged on all nodes: {damage}",
                "requests that read the damaged pages fail. Restore a backup, or restore the archive to a time "
                    + "before the damage",
                Help
            );
        }

        foreach ((string node, NodeReport report) in reports)
        {
            if (report.Vitals.Repair is { Length: > 0 } repair)
            {
                checks.Add(CheckLevel.Warn, $"{node} has repaired damaged data", repair, "graft help failures");
            }

            if (report.Vitals.ExecutorProblem is { Length: > 0 } problem)
            {
                checks.Add(CheckLevel.Fail, $"{node} can't execute writes", problem, Help);
            }

            if (report.Vitals.BlockingWork is { Length: > 0 } id)
            {
                checks.Add(
                    CheckLevel.Fail,
                    $"a slow request on {node} keeps other writes waiting",
                    "graft status shows the request. Wait for it, or cancel it:",
                    $"graft cancel {id}{commandSuffix}"
                );
            }

            if (report.Vitals.RefusedCommand is { Length: > 0 } refusal)
            {
                checks.Add(
                    CheckLevel.Fail,
                    $"{node} refuses a write that has repeatedly crashed the node",
                    refusal,
                    Help
                );
            }
        }

        if (
            !ArchiveChecks.HasProgram(reports)
            && reports
                .Select(static each => ClusterSettingCalls.Of(each.Report.Vitals))
                .FirstOrDefault(static each => each is not null)
                is { } settings
        )
        {
            foreach (
                ClusterSetting off in ClusterSetting.All.Where(each =>
                    settings[each] == TimeSpan.Zero && each.Initial > TimeSpan.Zero
                )
            )
            {
                checks.Add(
                    CheckLevel.Ok,
                    $"{off.Key} is off: {off.WhenOff}",
                    "to use the default of new clusters:",
                    off.EnableCommand + commandSuffix
                );
            }
        }

        if (CanSwitch(reports))
        {
            checks.Add(
                CheckLevel.Ok,
                "the cluster replicates statements",
                "switch to effects replication, in which only the leader runs SQL:",
                $"graft configuration set replication=effects --dry-run{commandSuffix}"
            );
        }
    }

    // A node reports drop-table-cascade once the SQL rules that the switch requires are in force. The mode doesn't
    // affect the files of an application under graft run.
    private static bool CanSwitch(IReadOnlyList<(string Node, NodeReport Report)> reports) =>
        reports.Any(static each => !each.Report.Vitals.IsWitness)
        && !ArchiveChecks.HasProgram(reports)
        && reports.All(static each =>
            each.Report.Vitals is { IsWitness: true } or { ReplicatesEffects: false, DropTableCascade: not null }
        );
}
