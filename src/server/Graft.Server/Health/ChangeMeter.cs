using System.Diagnostics.Metrics;

namespace Graft.Server;

/// <summary>The metrics of row changes and webhooks. They are listed in docs/reference/metrics.md.</summary>
internal sealed class ChangeMeter : IDisposable
{
    private const string MeterName = "graft";

    private readonly Meter _meter;

    internal ChangeMeter(GraftNode node, DatabaseSeries series, WebhookClient client, Func<int> streams)
    {
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [new("graft.node", node.Id.ToString())] });
        _meter.CreateObservableGauge(
            "graft.changes.size",
            series.Of(static machine => machine.ChangeStatistics?.Bytes ?? 0),
            "By",
            "The size of the retained row changes."
        );
        _meter.CreateObservableGauge(
            "graft.changes.streams",
            streams,
            description: "HTTP streams of row changes that are open on this node."
        );
        _meter.CreateObservableGauge(
            "graft.webhooks.stuck",
            series.Of(machine =>
                WebhookStatus
                    .OfAll(machine, node.Cluster, TimeProvider.System.GetUtcNow())
                    .Count(static each => each.IsStuck)
            ),
            description: "Webhooks that have stopped, have lost changes, are lagging, or have been failing "
                + "for five minutes."
        );
        _meter.CreateObservableGauge(
            "graft.webhooks.lag",
            series.Of(machine =>
                WebhookStatus
                    .OfAll(machine, node.Cluster, TimeProvider.System.GetUtcNow())
                    .Select(static each => each.Lag.TotalSeconds)
                    .DefaultIfEmpty()
                    .Max()
            ),
            "s",
            "The age of the oldest transaction that a webhook is sending."
        );
        _meter.CreateObservableCounter(
            "graft.webhooks.deliveries",
            () => client.Delivered,
            description: "Webhook messages from this node that receivers have acknowledged."
        );
        _meter.CreateObservableCounter(
            "graft.webhooks.failures",
            () => client.Failed,
            description: "Failed attempts of this node to deliver a webhook message."
        );
    }

    public void Dispose() => _meter.Dispose();
}
