using System.Diagnostics.Metrics;
using Graft.Consensus;

namespace Graft.Server.Tests;

/// <summary>Tests the totals of the named databases in <c>/metrics?databases=summary</c>.</summary>
public sealed class MetricTotalsTests : IDisposable
{
    private static long _nodes = 7_000_000;

    private readonly Meter _meter;
    private readonly MetricsPage _page;

    public MetricTotalsTests()
    {
        var node = new NodeId((ulong)Interlocked.Increment(ref _nodes));
        _meter = new Meter(new MeterOptions("totals") { Tags = [new("graft.node", node.ToString())] });
        _page = new MetricsPage(node);
    }

    public void Dispose()
    {
        _page.Dispose();
        _meter.Dispose();
    }

    [Fact]
    public void Every_database_keeps_its_series_and_counts_toward_the_total()
    {
        Histogram<double> latency = _meter.CreateHistogram<double>("latency", "s");
        for (int database = 0; database < 1000; database++)
        {
            latency.Record(1, Tag(database), new("outcome", "committed"));
            latency.Record(1, Tag(database), new("outcome", "rejected"));
        }

        Assert.Equal(2000, ValuesOf("latency_seconds_count", isSummary: false).Length);
        _page.Forget(IdOf(0));

        Assert.Equal(1998, ValuesOf("latency_seconds_count", isSummary: false).Length);
        Assert.Equal(["1000", "1000"], ValuesOf("latency_seconds_count"));
        Assert.Equal(2000, _page.BucketsOf("latency")!.Value.Counts.Sum());
    }

    [Fact]
    public void The_total_of_a_counter_never_falls_and_counts_nothing_twice()
    {
        Measurement<long>[] values = [new(5, Tag(0)), new(7, Tag(1))];
        _meter.CreateObservableCounter("stops", () => values);
        Assert.Equal(["12"], ValuesOf("stops_total"));

        values = [new(6, Tag(0))];
        Assert.Equal(["6"], ValuesOf("stops_total", isSummary: false));
        Assert.Equal(["13"], ValuesOf("stops_total"));

        // The first database's counter has started again.
        values = [new(2, Tag(0)), new(7, Tag(1))];
        Assert.Equal(["15"], ValuesOf("stops_total"));
    }

    [Fact]
    public void Gauges_are_summed_except_for_durations_and_the_default_database()
    {
        Measurement<long>[] values =
        [
            new(100, new KeyValuePair<string, object?>("graft.group", "g1")),
            new(5, Tag(0)),
            new(7, Tag(1)),
        ];
        _meter.CreateObservableGauge("open", () => values);
        _meter.CreateObservableGauge("oldest", () => values, "s");

        Assert.Equal(["100", "12"], ValuesOf("open"));
        Assert.Equal(["100", "7"], ValuesOf("oldest_seconds"));
        values = values[..2];
        Assert.Equal(["100", "5"], ValuesOf("open"));
    }

    [Theory]
    [InlineData("graft.group.led", "{group}", "0")]
    [InlineData("graft.disk.full", "{group}", "1")]
    [InlineData("graft.member.lag", "{entry}", "1")]
    [InlineData("graft.group.leader", "{leader}", "2")]
    public void A_flag_or_a_lag_shows_the_worst_database(string name, string unit, string total)
    {
        Measurement<long>[] values = [new(1, Tag(0)), new(0, Tag(1)), new(1, Tag(2))];
        _meter.CreateObservableGauge(name, () => values, unit);

        Assert.Equal([total], ValuesOf(name.Replace('.', '_')));
    }

    [Fact]
    public void A_flag_that_all_databases_have_is_set()
    {
        Measurement<long>[] values = [new(1, Tag(0)), new(1, Tag(1))];
        _meter.CreateObservableGauge("graft.group.led", () => values, "{group}");

        Assert.Equal(["1"], ValuesOf("graft_group_led"));
    }

    private static GroupId IdOf(int database) => new((1UL << 52) + (1UL << 32) + 1 + (ulong)database);

    private static KeyValuePair<string, object?> Tag(int database) => new("graft.group", IdOf(database).ToString());

    private string[] ValuesOf(string name, bool isSummary = true) =>
        [
            .. from line in _page.Render(isSummary).Split('\n')
            where line.StartsWith($"{name}{{", StringComparison.Ordinal)
            select line.Split(' ')[^1],
        ];
}
