using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks row changes and webhooks.</summary>
internal static class ChangeChecks
{
    /// <param name="checks">Receives the results.</param>
    /// <param name="reports">The nodes' health reports.</param>
    /// <param name="commandSuffix">The suffix for suggested commands (<see cref="SeedList.CommandSuffix"/>).</param>
    internal static void Add(
        Checks checks,
        IReadOnlyList<(string Node, NodeReport Report)> reports,
        string commandSuffix
    )
    {
        NodeVitals[] all = [.. reports.Select(static each => each.Report.Vitals)];
        if (Array.Find(all, static each => each.ChangesBytesMax is not null) is { } on)
        {
            checks.Add(
                CheckLevel.Ok,
                $"row changes are on ({ClusterChangeRetention.Format(ClusterChangeRetention.Of(on))}), and "
                    + $"{Words.Bytes(on.ChangesBytes ?? 0)} are retained"
            );
        }

        if (Array.Find(all, static each => each.WebhookTrouble.Length > 0) is { } troubled)
        {
            checks.Add(
                CheckLevel.Fail,
                "a webhook is stuck",
                troubled.WebhookTrouble,
                $"graft webhook list{commandSuffix}"
            );
        }

        foreach ((string node, _) in reports.Where(static each => each.Report.Vitals.WebhooksNotAllowed > 0))
        {
            checks.Add(
                CheckLevel.Warn,
                $"{node} may not call the receiver of a webhook",
                "delivery fails while this node leads; restart the node with --webhook-host"
            );
        }
    }
}
