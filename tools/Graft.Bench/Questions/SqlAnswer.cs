using Graft.Bench.Http;
using Graft.Bench.Transactions;

namespace Graft.Bench.Answers;

/// <summary>
/// Measures SQL inserts over HTTP and interactive transactions, compared with rqlite and a local SQLite file.
/// </summary>
internal static class SqlAnswer
{
    private const double Seconds = 1;
    private const int Rounds = 3;

    internal static async Task<Answer> MeasureAsync(ReportArguments arguments, CancellationToken stop)
    {
        var inserts = new HttpArguments
        {
            Clients = [1, 64, 1000],
            Seconds = Seconds,
            Rounds = Rounds,
            Rival = arguments.Rqlite,
        };
        HttpReport http = await HttpCommand.MeasureAsync(inserts, stop);
        var transactions = new TransactionsArguments
        {
            Clients = [1, 64],
            Seconds = Seconds,
            Rounds = Rounds,
        };
        TransactionsReport open = await TransactionsCommand.MeasureAsync(transactions, stop);

        List<string[]> rows = [];
        List<BarGroup> picture = [];
        foreach (HttpReport.Row row in http.Rows)
        {
            Add("insert, HTTP", row.Clients, row.Own, row.Rival, "rqlite");
        }

        foreach (TransactionsReport.Row row in open.Rows)
        {
            Add("transaction, HTTP", row.Clients, RunOf(row.Own), RunOf(row.Local!), "SQLite file");
        }

        return new Answer(
            $"Three server nodes, medians of {Rounds} interleaved rounds of {Seconds} s. A transaction begins, reads a "
                + "row, writes it, and commits: four requests. The SQLite file runs the same statements, "
                + "also with fsync.",
            ["workload", "clients", "Graft/s", "p50, p99 ms", "compared with", "per second", "p50, p99 ms", "speedup"],
            rows,
            picture
        );

        void Add(string what, int clients, HttpRun own, HttpRun? other, string name)
        {
            string[] beside = other is null
                ? ["", "", "", ""]
                : [name, Figure.Rate(other.PerSecond), Times(other), Figure.Ratio(own.PerSecond / other.PerSecond)];
            rows.Add([what, Figure.Rate(clients), Figure.Rate(own.PerSecond), Times(own), .. beside]);
            Bar[] bars = other is null ? [] : [Bar.Rival(name, other.PerSecond, $"{Figure.Rate(other.PerSecond)}/s")];
            var bar = Bar.Own(own.PerSecond, $"{Figure.Rate(own.PerSecond)}/s");
            picture.Add(new BarGroup($"{what}, {Figure.Rate(clients)}", [bar, .. bars]));
        }
    }

    private static HttpRun RunOf(TransactionFigures run) => new(run.PerSecond, run.P50, run.P99);

    private static string Times(HttpRun run) => $"{Figure.Milliseconds(run.P50)}, {Figure.Milliseconds(run.P99)}";
}
