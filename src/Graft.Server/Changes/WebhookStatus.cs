using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The state of a webhook as operators see it. Any node can derive it from the replicated data.</summary>
/// <param name="Webhook">The webhook.</param>
/// <param name="State"><c>active</c>, <c>failing</c>, <c>paused</c> or <c>stopped</c>.</param>
/// <param name="Error">Why the webhook is failing or has stopped, or empty.</param>
/// <param name="IsStuck">Whether the webhook needs an operator's attention.</param>
internal sealed record WebhookStatus(Webhook Webhook, string State, string Error, bool IsStuck)
{
    internal const string Overtaken = "changes that it hasn't delivered are no longer retained";

    private static readonly TimeSpan FailingMax = TimeSpan.FromMinutes(5);

    internal static WebhookStatus[] OfAll(SqliteStateMachine? machine, ClusterId cluster, DateTimeOffset now) =>
        [
            .. (machine?.Webhooks.Current ?? []).Select(webhook =>
                Of(webhook, cluster, machine!.ChangeStatistics?.OldestPosition ?? 0, now)
            ),
        ];

    internal static WebhookStatus Of(Webhook webhook, ClusterId cluster, long oldestPosition, DateTimeOffset now)
    {
        WebhookProgress progress = webhook.Progress;

        // An active webhook's replicated position lags, so only its sender can tell whether it was overtaken.
        bool isOvertaken = progress.Position > 0 && progress.Position < oldestPosition;
        return progress switch
        {
            _ when webhook.Cluster != cluster.Value => new(
                webhook,
                "stopped",
                "it was created in another cluster",
                true
            ),
            { IsSuspended: true, Error: "" } => new(webhook, "paused", isOvertaken ? Overtaken : "", isOvertaken),
            { IsSuspended: true } => new(webhook, "stopped", progress.Error, true),
            { Error: "" } => new(webhook, "active", "", false),
            _ when progress.FailedPosition < oldestPosition => new(
                webhook,
                "failing",
                $"{progress.Error}, and {Overtaken}",
                true
            ),
            _ => new(webhook, "failing", progress.Error, now - progress.FailingSince >= FailingMax),
        };
    }

    /// <summary>Describes the stuck webhooks, without URLs. Empty if there are none.</summary>
    internal static string DescribeStuck(IEnumerable<WebhookStatus> all) =>
        string.Join(
            "; ",
            all.Where(static each => each.IsStuck)
                .Select(static each => $"{each.Webhook.Name} ({each.State}): {each.Error}")
        );
}
