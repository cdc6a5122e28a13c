using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server;

/// <summary>
/// Keeps the last 15 minutes of metrics, sampled once a second, so that the console can draw its charts immediately.
/// </summary>
internal sealed class MetricHistory : IDisposable
{
    internal const int Count = 900;

    // The interval, in seconds, for metrics that require disk access.
    private const int DiskSeconds = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly NodeHealthCollector _vitals;
    private readonly Timeline _timeline;
    private readonly ClusterView _cluster;
    private readonly MetricSeries[] _series;
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private NodeVitals? _last;
    private DateTimeOffset _until;
    private int _seconds;
    private Dictionary<GroupId, ulong> _applied = [];
    private double _namedWrites;
    private int _isBusy;

    internal MetricHistory(ClusterView cluster, NodeHealthCollector vitals, Timeline timeline)
    {
        (_cluster, _vitals, _timeline) = (cluster, vitals, timeline);
        _series =
        [
            new("writes", "1/s", "Entries applied", Rate(() => cluster.Group.Applied.Value))
            {
                Scope = MetricScope.Default,
            },
            new("total_writes", "1/s", "Entries applied", Rate(CountApplied)) { Scope = MetricScope.AllDatabases },
            new("commit_median", "s", "Commit latency (median)", () => _last?.CommitMedian?.TotalSeconds),
            new("commit_p99", "s", "Commit latency (p99)", () => _last?.CommitSlow?.TotalSeconds),
            new("flush_p99", "s", "fsync latency (p99)", () => _last?.FlushSlow?.TotalSeconds),
            new("cpu", "cores", "CPU", Rate(static () => CpuSeconds)),
            new("memory", "bytes", "Memory", static () => Environment.WorkingSet),
            new("database", "bytes", "Database", () => _last?.DatabaseBytes) { Scope = MetricScope.Default },
            new("total_database", "bytes", "Size", () => DatabaseTotals.Bytes.Number(_last))
            {
                Scope = MetricScope.AllDatabases,
            },
            new("log", "bytes", "Log", () => _last?.LogBytes),
            new("disk_free", "bytes", "Free disk space", () => _last?.DiskFree),
            new("transactions", "", "Open transactions", () => vitals.Database.Machine?.OpenTransactions.Open)
            {
                Scope = MetricScope.Default,
            },
        ];
        _timer = TimeProvider.System.CreateTimer(
            static history => _ = ((MetricHistory)history!).SampleAsync(),
            this,
            Interval,
            Interval
        );
    }

    /// <summary>
    /// The node's latest health report, or null before the first sample. Disk figures are refreshed less often.
    /// </summary>
    internal NodeVitals? Vitals => Volatile.Read(ref _last);

    private static double CpuSeconds => Environment.CpuUsage.TotalTime.TotalSeconds;

    private bool HasNamedDatabases => _cluster.Node.Runtime.Registry.All.Count > 0;

    private IEnumerable<MetricSeries> Shown =>
        _series.Where(each => each.Scope != MetricScope.AllDatabases || HasNamedDatabases);

    public void Dispose() => _timer.Dispose();

    /// <summary>Returns the latest value of each series.</summary>
    internal JsonObject Now()
    {
        lock (_gate)
        {
            var now = new JsonObject();
            foreach (MetricSeries series in Shown)
            {
                now[series.Name] = series.Last is { } value ? MetricSeries.Rounded(value) : null;
            }

            return now;
        }
    }

    /// <summary>Handles <c>/api/v1/metrics/history</c>.</summary>
    internal Task ReadAsync(RequestContext exchange)
    {
        var all = new JsonObject();
        JsonObject response;
        lock (_gate)
        {
            response = new JsonObject
            {
                ["interval"] = Interval.TotalSeconds,
                ["until"] = _until.ToString("O", CultureInfo.InvariantCulture),
                ["series"] = all,
            };
            foreach (MetricSeries series in Shown)
            {
                all[series.Name] = new JsonObject
                {
                    ["unit"] = series.Unit,
                    ["title"] = series.Scope switch
                    {
                        MetricScope.AllDatabases => $"{series.Title} (all databases)",
                        MetricScope.Default when HasNamedDatabases => $"{series.Title} (default)",
                        _ => series.Title,
                    },
                    ["values"] = new JsonArray([.. series.Values().Select(static value => (JsonNode?)value)]),
                };
            }
        }

        return exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private async Task SampleAsync()
    {
        // On a busy machine the previous sample may still be running.
        if (Interlocked.Exchange(ref _isBusy, 1) == 1)
        {
            return;
        }

        try
        {
            bool isDiskDue = _seconds++ % DiskSeconds == 0;
            NodeVitals next =
                _last is null || isDiskDue || _vitals.ConsumeChange()
                    ? await _vitals.ReadAsync()
                    : _vitals.WithTimes(_last);
            Volatile.Write(ref _last, next);
            if (isDiskDue)
            {
                _timeline.Beat();
            }

            lock (_gate)
            {
                _until = TimeProvider.System.GetUtcNow();
                foreach (MetricSeries series in _series)
                {
                    series.Sample();
                }
            }
        }
        catch (GraftException)
        {
            // The node is stopping.
        }
        finally
        {
            Volatile.Write(ref _isBusy, 0);
        }
    }

    // Adds up each database's increases, so that neither opening nor dropping a database changes the count.
    private double CountApplied()
    {
        Dictionary<GroupId, ulong> before = _applied;
        _applied = _cluster
            .NamedDatabases.Where(static each => each.IsOpen)
            .ToDictionary(static each => each.Id, static each => each.Group.Applied.Value);
        _namedWrites += _applied.Sum(each => (double)each.Value - before.GetValueOrDefault(each.Key, each.Value));
        return _cluster.Group.Applied.Value + _namedWrites;
    }

    // Returns a function that gives a counter's increase per second since the previous call.
    private static Func<double?> Rate(Func<double> read)
    {
        (long At, double Value)? last = null;
        return () =>
        {
            (long At, double Value) now = (TimeProvider.System.GetTimestamp(), read());
            double? rate = last is var (at, value)
                ? Math.Max(0, now.Value - value) / TimeProvider.System.GetElapsedTime(at, now.At).TotalSeconds
                : null;
            last = now;
            return rate;
        };
    }
}
