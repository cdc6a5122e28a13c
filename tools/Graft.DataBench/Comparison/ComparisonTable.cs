using System.Globalization;
using System.Text;
using Graft.Bench;

namespace Graft.DataBench.Comparison;

/// <summary>Formats the results for one delay as a Markdown table.</summary>
internal sealed class ComparisonTable
{
    private readonly StringBuilder _text = new(
        "| workload | clients | Graft per second | PostgreSQL per second | ratio | p99 ms | retries | CPU µs |\n"
            + "| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n"
    );

    internal void Add(Workload workload, int clients, List<Measurement> graft, List<Measurement> postgres)
    {
        (double ours, double theirs) = (RateOf(graft), RateOf(postgres));
        string ratio = (ours / theirs).ToString(ours < theirs / 10 ? "0.000" : "0.00", CultureInfo.InvariantCulture);
        string[] cells =
        [
            workload.Title,
            clients.ToString(CultureInfo.InvariantCulture),
            Format(ours),
            Format(theirs),
            $"{ratio} ×",
            $"{Format(P99Of(graft))}, {Format(P99Of(postgres))}",
            $"{RetriesOf(graft)}, {RetriesOf(postgres)}",
            $"{Format(MicrosecondsOf(graft))}, {Format(MicrosecondsOf(postgres))}",
        ];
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
        rounds.Sum(static each => each.ProcessorTime.TotalMicroseconds)
        / rounds.Sum(static each => each.Latencies.Length);

    private static string Format(double number) =>
        number.ToString(number < 10 ? "0.0" : "N0", CultureInfo.InvariantCulture);
}
