using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The state of a webhook as operators see it. Any node can derive it from the replicated data.</summary>
/// <param name="Webhook">The webhook.</param>
/// <param name="State"><c>active</c>, <c>lagging</c>, <c>failing</c>, <c>paused</c> or <c>stopped</c>.</param>
/// <param name="Error">Why the webhook is lagging, is failing or has stopped, or empty.</param>
/// <param name="IsStuck">Whether the webhook needs an operator's attention.</param>
internal sealed record WebhookStatus(Webhook Webhook, string State, string Error, bool IsStuck)
{
    internal const string Overtaken = "changes that it hasn't delivered are no longer retained";

    private static readonly TimeSpan FailingMax = TimeSpan.FromMinutes(5);

    // The replicated progress is saved every five seconds, so a smaller lag may be out of date.
    private static readonly TimeSpan LagLimitMin = TimeSpan.FromSeconds(15);

    /// <summary>The age of the transaction that is being sent. Zero if there is none.</summary>
    internal TimeSpan Lag { get; private init; }

    internal static WebhookStatus[] OfAll(SqliteStateMachine? machine, ClusterId cluster, DateTimeOffset now)
    {
        ChangeStatistics? retained = machine?.ChangeStatistics;
        long oldest = retained is { StartsWithReset: false } ? retained.OldestPosition : 0;
        TimeSpan lagLimit = LagLimit(machine?.ChangeRetention, retained, now);
        return [.. (machine?.Webhooks.Current ?? []).Select(webhook => Of(webhook, cluster, oldest, now, lagLimit))];
    }

    /// <summary>Returns half of the time for which changes are retained, from 15 seconds to 5 minutes.</summary>
    internal static TimeSpan LagLimit(ChangeRetention? retention, ChangeStatistics? retained, DateTimeOffset now)
    {
        double ticks = retention?.Age.Ticks ?? long.MaxValue;
        if (retention is not null && retained is { OldestTime: { } oldest, Bytes: > 0 })
        {
            // At the average write rate, the size limit may be reached before the age limit.
            ticks = Math.Min(ticks, (double)(now - oldest).Ticks * retention.Bytes / retained.Bytes);
        }

        return TimeSpan.FromTicks((long)Math.Clamp(ticks / 2, LagLimitMin.Ticks, FailingMax.Ticks));
    }

    internal static WebhookStatus Of(
        Webhook webhook,
        ClusterId cluster,
        long oldestPosition,
        DateTimeOffset now,
        TimeSpan? lagLimit = null
    )
    {
        WebhookProgress progress = webhook.Progress;

        // An active webhook's replicated position lags, so only its sender can tell whether it was overtaken.
        bool isOvertaken = progress is { Position: > 0, NeedsCopy: false } && progress.Position < oldestPosition;
        TimeSpan lag =
            progress is { IsSuspended: false, PendingSince: { } since } && since < now ? now - since : default;
        bool isLagging = lag >= (lagLimit ?? FailingMax);
        WebhookStatus status = progress switch
        {
            _ when webhook.Cluster != cluster.Value => new(
                webhook,
                "stopped",
                "it was created in another cluster",
                true
            ),
            { IsSuspended: true, Error: "" } => new(webhook, "paused", isOvertaken ? Overtaken : "", isOvertaken),
            { IsSuspended: true } => new(webhook, "stopped", progress.Error, true),
            { Error: "" } when isLagging => new(
                webhook,
                "lagging",
                $"delivery is {(long)lag.TotalSeconds} s behind the writes",
                true
            ),
            { Error: "" } => new(webhook, "active", "", false),
            { FailedPosition: > 0, NeedsCopy: false } when progress.FailedPosition < oldestPosition => new(
                webhook,
                "failing",
                $"{progress.Error}, and {Overtaken}",
                true
            ),
            _ => new(
                webhook,
                "failing",
                progress.Error,
                isLagging || progress.IsOversized || now - progress.FailingSince >= FailingMax
            ),
        };
        return status with { Lag = lag };
    }

    /// <summary>Describes the stuck webhooks, without URLs. Empty if there are none.</summary>
    internal static string DescribeStuck(IEnumerable<WebhookStatus> all) =>
        string.Join(
            "; ",
            all.Where(static each => each.IsStuck)
                .Select(static each => $"{each.Webhook.Name} ({each.State}): {each.Error}")
        );
}
