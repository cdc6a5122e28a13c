using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>Renders this node's and the runtime's instruments in the Prometheus text format.</summary>
/// <remarks>A process may run several nodes. The other nodes' meters are excluded.</remarks>
internal sealed class MetricsPage : IDisposable
{
    private const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<Instrument, MetricFamily> _families = new();
    private readonly Lock _scrapeLock = new();
    private readonly string _node;
    private readonly IMeterFactory? _webMeters;

    /// <param name="node">This node.</param>
    /// <param name="webMeters">The factory that created the meters of this node's web server.</param>
    internal MetricsPage(NodeId node, IMeterFactory? webMeters = null)
    {
        (_node, _webMeters) = (node.ToString(), webMeters);
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (IsShown(instrument))
            {
                listener.EnableMeasurementEvents(
                    instrument,
                    _families.GetOrAdd(instrument, static each => new MetricFamily(each))
                );
            }
        };
        _listener.MeasurementsCompleted = (instrument, state) => _families.TryRemove(instrument, out MetricFamily? _);
        Listen<byte>(static value => value);
        Listen<short>(static value => value);
        Listen<int>(static value => value);
        Listen<long>(static value => value);
        Listen<float>(static value => value);
        Listen<double>(static value => value);
        Listen<decimal>(static value => (double)value);
        _listener.Start();
    }

    public void Dispose() => _listener.Dispose();

    /// <summary>Removes the series of a deleted group.</summary>
    internal void Forget(GroupId group)
    {
        foreach (MetricFamily family in _families.Values)
        {
            family.Forget($"graft_group=\"{group}\"");
        }
    }

    internal Task WriteAsync(RequestContext exchange)
    {
        bool isSummary = exchange.Parameters.Find("databases") == "summary";
        return HttpText.WriteAsync(exchange.Http, Render(isSummary), ContentType);
    }

    /// <summary>
    /// Responds to a scrape whose credentials this node can't verify. The page shows that the node is running and why
    /// it serves no users, which the 503 response of any other route also tells an unauthenticated client.
    /// </summary>
    internal Task WriteStateAsync(RequestContext exchange, AccountState state)
    {
        string name = JsonNamingPolicy.SnakeCaseLower.ConvertName(state.ToString());
        return HttpText.WriteAsync(
            exchange.Http,
            "# TYPE graft_accounts_unavailable gauge\n"
                + $"graft_accounts_unavailable{{graft_node=\"{_node}\",graft_state=\"{name}\"}} 1\n"
                + "# TYPE graft_group_halted gauge\n"
                + $"graft_group_halted{{graft_node=\"{_node}\",graft_group=\"{GraftNode.DefaultGroup}\"}} "
                + (state == AccountState.Halted ? "1\n" : "0\n"),
            ContentType
        );
    }

    /// <summary>
    /// Returns a histogram's bucket upper bounds and counts, summed over all series. Null if nothing was recorded.
    /// </summary>
    /// <param name="instrument">The instrument's dotted name.</param>
    internal (double[] Bounds, long[] Counts)? BucketsOf(string instrument) =>
        _families.FirstOrDefault(each => each.Key.Name == instrument).Value?.Buckets;

    /// <remarks>Scrapes are serialized, because each starts by clearing the previous one's observed values.</remarks>
    /// <param name="isSummary">Whether to show totals instead of the series of each named database.</param>
    internal string Render(bool isSummary = false)
    {
        lock (_scrapeLock)
        {
            return Scrape(isSummary);
        }
    }

    private string Scrape(bool isSummary)
    {
        // Poll the observable instruments now. One that throws is reported without hiding the others.
        foreach (MetricFamily family in _families.Values)
        {
            family.BeginScrape(isSummary);
        }

        try
        {
            _listener.RecordObservableInstruments();
        }
        catch (AggregateException failed)
        {
            return Render(
                $"# {failed.InnerExceptions.Count.ToString(CultureInfo.InvariantCulture)} instruments failed: "
                    + $"{failed.InnerExceptions[0].Message.ReplaceLineEndings(" ")}\n"
            );
        }

        return Render("");
    }

    private string Render(string head)
    {
        var text = new StringBuilder(head);
        foreach (MetricFamily family in _families.Values.OrderBy(static family => family.Name, StringComparer.Ordinal))
        {
            family.Render(text);
        }

        return text.ToString();
    }

    private bool IsShown(Instrument instrument)
    {
        foreach ((string key, object? value) in instrument.Meter.Tags ?? [])
        {
            if (key == "graft.node")
            {
                return value?.ToString() == _node;
            }
        }

        return instrument.Meter.Name is "System.Runtime"
            || (
                instrument.Meter.Name is RequestTelemetry.MeterName or "Microsoft.AspNetCore.Server.Kestrel"
                && instrument.Meter.Scope == _webMeters
            );
    }

    private void Listen<T>(Func<T, double> convert)
        where T : struct =>
        _listener.SetMeasurementEventCallback<T>(
            (_, value, tags, state) => ((MetricFamily)state!).Record(convert(value), tags)
        );
}
