using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>A Prometheus metric family: one instrument, with a series for each set of tags.</summary>
/// <remarks>
/// A measurement of a named database is also added to a <i>total</i>: the series with the same tags, but with the group
/// <c>named</c>. A summary shows the totals instead of the databases' own series.
/// </remarks>
internal sealed class MetricFamily
{
    private const string GroupTag = "graft.group";

    // Bounds memory if a tag has unbounded cardinality. Named databases are exempt, because they have no such tag.
    private const int SeriesMax = 1000;

    // Each of an application's groups may have a series for every peer, and the default database one for every table.
    private const int ObservedSeriesMax = 10_000;

    private static readonly double[] DefaultBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, Series> _series = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Series> _named = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Series> _totals = new(StringComparer.Ordinal);
    private readonly string _description;
    private readonly string _type;
    private readonly string _meterLabels;
    private readonly double[]? _bounds;
    private readonly bool _isObserved;
    private readonly bool _isSummed;
    private readonly bool _isCounter;
    private readonly Func<double, double, double> _combine;
    private readonly bool _hasTotals;
    private bool _isSummary;
    private KeyValuePair<string, object?>[] _lastTags = [];
    private Series? _last;

    internal MetricFamily(Instrument instrument)
    {
        bool isCounter = IsOf(instrument, typeof(Counter<>), typeof(ObservableCounter<>));
        bool isHistogram = IsOf(instrument, typeof(Histogram<>));
        _type =
            isHistogram ? "histogram"
            : isCounter ? "counter"
            : "gauge";
        _isObserved = instrument.IsObservable;
        _isSummed = !instrument.IsObservable && IsOf(instrument, typeof(Counter<>), typeof(UpDownCounter<>));
        _bounds = isHistogram ? BoundsOf(instrument) : null;
        _isCounter = isCounter;
        _combine = TotalRuleOf(instrument);

        // These show which database fills the disk or uses the CPU, so a summary keeps them for each database.
        _hasTotals =
            instrument.Name is not ("graft.database.size" or "graft.database.max_size" or "graft.execution.time");
        _description = (instrument.Description ?? "")
            .ReplaceLineEndings(" ")
            .Replace("\\", "\\\\", StringComparison.Ordinal);
        _meterLabels = Labels([.. instrument.Meter.Tags ?? []], "");
        Name = NameOf(instrument, isCounter);
    }

    internal string Name { get; }

    /// <summary>
    /// For a histogram, the buckets' upper bounds and their counts summed over all series. Null if there are none.
    /// </summary>
    internal (double[] Bounds, long[] Counts)? Buckets
    {
        get
        {
            lock (_gate)
            {
                Series[] all = [.. _series.Values, .. _totals.Values];
                return _bounds is null || all.Length == 0
                    ? null
                    : (
                        _bounds,
                        [
                            .. Enumerable
                                .Range(0, _bounds.Length + 1)
                                .Select(bucket => all.Sum(series => series.Buckets![bucket])),
                        ]
                    );
            }
        }
    }

    /// <summary>
    /// Clears an observable instrument's series before a scrape, since some of them may no longer exist.
    /// </summary>
    /// <param name="isSummary">Whether the scrape shows totals instead of the series of each named database.</param>
    internal void BeginScrape(bool isSummary)
    {
        lock (_gate)
        {
            _isSummary = isSummary && _hasTotals;
            if (!_isObserved)
            {
                return;
            }

            _series.Clear();
            _last = null;
            if (_isCounter)
            {
                // The next values are compared with these, so that a total doesn't fall when a database is dropped.
                foreach (Series series in _named.Values)
                {
                    series.IsStale = true;
                }
            }
            else
            {
                _named.Clear();
                _totals.Clear();
            }
        }
    }

    /// <summary>Removes the series that have a label, given as <c>name="value"</c>. Their totals remain.</summary>
    internal void Forget(string label)
    {
        lock (_gate)
        {
            foreach (SortedDictionary<string, Series> all in new[] { _series, _named })
            {
                foreach (string labels in all.Keys.Where(HasLabel).ToArray())
                {
                    all.Remove(labels);
                }
            }

            _last = null;
        }

        bool HasLabel(string labels) => labels.Contains(label, StringComparison.Ordinal);
    }

    internal void Record(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        lock (_gate)
        {
            if (SeriesOf(tags) is not { } series)
            {
                return;
            }

            if (_bounds is { } bounds)
            {
                int bucket = 0;
                while (bucket < bounds.Length && !(value <= bounds[bucket]))
                {
                    bucket++;
                }

                series.Buckets![bucket]++;
                series.Total?.Buckets![bucket] += 1;
            }

            bool isIncrement = _isSummed || _bounds is not null;
            if (series.Total is { } total)
            {
                total.Value =
                    isIncrement ? total.Value + value
                    : _isCounter ? total.Value + (value >= series.Value ? value - series.Value : value)
                    : total.IsStale ? value
                    : _combine(total.Value, value);
                total.IsStale = false;
            }

            (series.Value, series.IsStale) = (isIncrement ? series.Value + value : value, false);
        }
    }

    internal void Render(StringBuilder text)
    {
        lock (_gate)
        {
            KeyValuePair<string, Series>[] shown =
            [
                .. _series,
                .. (_isSummary ? _totals : _named).Where(static each => !each.Value.IsStale),
            ];
            if (shown.Length == 0)
            {
                return;
            }

            text.Append(CultureInfo.InvariantCulture, $"# HELP {Name} {_description}\n# TYPE {Name} {_type}\n");
            foreach ((string labels, Series series) in shown)
            {
                if (_bounds is { } bounds)
                {
                    RenderBuckets(text, labels, series, bounds);
                }
                else
                {
                    text.Append(CultureInfo.InvariantCulture, $"{Name}{Braced(labels)} {Number(series.Value)}\n");
                }
            }
        }
    }

    private void RenderBuckets(StringBuilder text, string labels, Series series, double[] bounds)
    {
        long count = 0;
        string separator = labels.Length > 0 ? "," : "";
        for (int i = 0; i <= bounds.Length; i++)
        {
            count += series.Buckets![i];
            string bound = i < bounds.Length ? Number(bounds[i]) : "+Inf";
            text.Append(CultureInfo.InvariantCulture, $"{Name}_bucket{{{labels}{separator}le=\"{bound}\"}} {count}\n");
        }

        text.Append(
            CultureInfo.InvariantCulture,
            $"{Name}_sum{Braced(labels)} {Number(series.Value)}\n{Name}_count{Braced(labels)} {count}\n"
        );
    }

    // Caches the last series. Consecutive measurements usually have the same tags, and formatting them would dominate
    // the cost.
    private Series? SeriesOf(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (_last is not null && AreLast(tags))
        {
            return _last;
        }

        string labels = Labels(tags, _meterLabels);
        if (!_series.TryGetValue(labels, out Series? series) && !_named.TryGetValue(labels, out series))
        {
            if (IsOfNamedDatabase(tags))
            {
                _named.Add(labels, series = NewSeries(TotalOf(tags)));
            }
            else if (_series.Count < (_isObserved ? ObservedSeriesMax : SeriesMax))
            {
                _series.Add(labels, series = NewSeries(total: null));
            }
            else
            {
                return null;
            }
        }

        (_last, _lastTags) = (series, tags.ToArray());
        return series;
    }

    private Series TotalOf(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        List<KeyValuePair<string, object?>> shared = [];
        foreach (KeyValuePair<string, object?> tag in tags)
        {
            if (tag.Key != "graft.database")
            {
                shared.Add(tag.Key == GroupTag ? new(GroupTag, "named") : tag);
            }
        }

        string labels = Labels([.. shared], _meterLabels);
        if (!_totals.TryGetValue(labels, out Series? total))
        {
            _totals[labels] = total = NewSeries(total: null);
            total.IsStale = true;
        }

        return total;
    }

    // The total of a flag, a lag or a duration is the worst database's value, so that alerts on it keep their meaning.
    private static Func<double, double, double> TotalRuleOf(Instrument gauge) =>
        gauge switch
        {
            { Name: "graft.group.led" or "graft.group.effects" } => Math.Min,
            { Unit: "s" or "{term}" or "{priority}" or "{group}" or "{copy}" }
            or { Name: "graft.member.lag" or "graft.database.damaged" } => Math.Max,
            _ => static (sum, value) => sum + value,
        };

    private Series NewSeries(Series? total) =>
        new() { Buckets = _bounds is null ? null : new long[_bounds.Length + 1], Total = total };

    private static bool IsOfNamedDatabase(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        foreach ((string key, object? value) in tags)
        {
            if (key == GroupTag)
            {
                return value is string and ['g', .. var digits]
                    && ulong.TryParse(digits, CultureInfo.InvariantCulture, out ulong id)
                    && GroupNames.IsAssigned(new GroupId(id));
            }
        }

        return false;
    }

    // Compares by hand, because the default comparison of KeyValuePair uses reflection.
    private bool AreLast(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        bool areLast = tags.Length == _lastTags.Length;
        for (int i = 0; areLast && i < tags.Length; i++)
        {
            areLast = tags[i].Key == _lastTags[i].Key && Equals(tags[i].Value, _lastTags[i].Value);
        }

        return areLast;
    }

    private static bool IsOf(Instrument instrument, params ReadOnlySpan<Type> kinds) =>
        instrument.GetType() is { IsGenericType: true } type && kinds.Contains(type.GetGenericTypeDefinition());

    private static double[] BoundsOf(Instrument instrument) =>
        instrument switch
        {
            Histogram<double> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds],
            Histogram<long> { Advice.HistogramBucketBoundaries: { } bounds } =>
            [
                .. bounds.Select(static bound => (double)bound),
            ],
            _ => DefaultBounds,
        };

    // Converts an OpenTelemetry name to Prometheus style: no dots, with suffixes for the unit and for counters.
    private static string NameOf(Instrument instrument, bool isCounter)
    {
        string unit = instrument.Unit switch
        {
            "s" => "_seconds",
            "By" => "_bytes",
            "ms" => "_milliseconds",
            _ => "",
        };
        string name = Cleaned(instrument.Name);
        return $"{name}{(name.EndsWith(unit, StringComparison.Ordinal) ? "" : unit)}{(isCounter ? "_total" : "")}";
    }

    private static string Cleaned(string name) => string.Create(name.Length, name, static (span, source) =>
        {
            for (int i = 0; i < span.Length; i++)
            {
                span[i] = char.IsAsciiLetterOrDigit(source[i]) ? source[i] : '_';
            }
        });

    private static string Labels(ReadOnlySpan<KeyValuePair<string, object?>> tags, string before)
    {
        var labels = new StringBuilder(before);
        foreach ((string key, object? value) in tags)
        {
            string text = Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";
            string escaped = text.Replace("\\", "\\\\", StringComparison.Ordinal)
                .Replace("\"", "\\\"", StringComparison.Ordinal)
                .Replace("\n", "\\n", StringComparison.Ordinal);
            labels.Append(labels.Length > 0 ? "," : "").Append(Cleaned(key)).Append("=\"").Append(escaped).Append('"');
        }

        return labels.ToString();
    }

    private static string Braced(string labels) => labels.Length > 0 ? $"{{{labels}}}" : "";

    private static string Number(double value) =>
        double.IsPositiveInfinity(value) ? "+Inf"
        : double.IsNegativeInfinity(value) ? "-Inf"
        : value.ToString("R", CultureInfo.InvariantCulture);

    private sealed class Series
    {
        internal double Value { get; set; }

        internal long[]? Buckets { get; init; }

        // Null unless the series belongs to a named database.
        internal Series? Total { get; init; }

        // Whether the current scrape hasn't observed the series.
        internal bool IsStale { get; set; }
    }
}
