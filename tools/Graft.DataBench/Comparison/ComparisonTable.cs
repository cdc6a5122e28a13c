using System.Globalization;
using System.Text;
using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>Formats the results for one delay as a Markdown table.</summary>
/// <param name="baselineName">The name of the other build of Graft, or null if there is none.</param>
internal sealed class ComparisonTable(string? baselineName)
{
    private readonly StringBuilder _text = new(
        "| workload | clients | Graft per second | PostgreSQL per second | ratio | p99 ms | retries | CPU µs |"
            + (baselineName is null ? "\n" : $" {baselineName} per second | ratio to that |\n")
            + "| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |"
            + (baselineName is null ? "\n" : " ---: | ---: |\n")
    );

    internal void Add(
        ComparisonRow row,
        List<Measurement> graft,
        List<Measurement> postgres,
        List<Measurement>? baseline
    )
    {
        (double ours, double theirs) = (RateOf(graft), RateOf(postgres));
        string[] cells =
        [
            row.Workload.Title,
            row.Clients.ToString(CultureInfo.InvariantCulture),
            Format(ours),
            Format(theirs),
            FormatRatio(ours / theirs),
            $"{Format(P99Of(graft))}, {Format(P99Of(postgres))}",
            $"{RetriesOf(graft)}, {RetriesOf(postgres)}",
            $"{Format(MicrosecondsOf(graft))}, {Format(MicrosecondsOf(postgres))}",
        ];
        cells = baseline is null ? cells : [.. cells, Format(RateOf(baseline)), FormatRatio(ours / RateOf(baseline))];
        _text.Append("| ").AppendJoin(" | ", cells).Append(" |\n");
    }

    public override string ToString() => _text.ToString();

    private static double RateOf(List<Measurement> rounds) => Median.Of(rounds.Select(static each => each.PerSecond));

    private static double P99Of(List<Measurement> rounds)
    {
        double[] all = [.. rounds.SelectMany(static each => each.Latencies).Order()];
        return all[all.LongLength * 99 / 100];
    }

    private static string RetriesOf(List<Measurement> rounds) =>
        rounds.Sum(static each => each.Retries).ToString("N0", CultureInfo.InvariantCulture);

    private static double MicrosecondsOf(List<Measurement> rounds) =>
        rounds.Sum(static each => each.ProcessorTime.TotalMicroseconds) / rounds.Sum(static each => each.Operations);

    private static string FormatRatio(double ratio) =>
        ratio.ToString(ratio < 0.1 ? "0.000 ×" : "0.00 ×", CultureInfo.InvariantCulture);

    private static string Format(double number) =>
        number.ToString(number < 10 ? "0.0" : "N0", CultureInfo.InvariantCulture);
}
