using System.Globalization;
using System.Text;

namespace Graft.Bench.Transactions;

/// <summary>The results of <c>./bench transactions</c>.</summary>
/// <param name="What">A description of the workload.</param>
/// <param name="Rounds">The number of alternating rounds per variant. The median round is reported.</param>
/// <param name="Seconds">The measurement time per round, or null if a number of commits ends a round.</param>
/// <param name="Rows">One row per client count.</param>
internal sealed record TransactionsReport(
    string What,
    int Rounds,
    double? Seconds,
    IReadOnlyList<TransactionsReport.Row> Rows
)
{
    internal string ToText()
    {
        var text = new StringBuilder();
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"{What}; median of {Rounds} interleaved rounds{Seconds:' of '0.0' s'}"
        );
        text.AppendLine();
        text.Append("clients  variant      commits/s  first try  conflicts/s   p50 ms   p99 ms   max ms");
        text.AppendLine("   begin, statement, commit ms        CPU ms");
        foreach (Row row in Rows)
        {
            Append(row.Clients, "3 nodes", row.Own);
            if (row.OtherBuild is { } other)
            {
                Append(row.Clients, "other", other);
            }

            if (row.Local is { } local)
            {
                Append(row.Clients, "local file", local);
            }

            if (row.Single is { } single)
            {
                Append(row.Clients, "autocommit", single);
            }

            if (row.Plain is { } plain)
            {
                text.Append(CultureInfo.InvariantCulture, $"plain writes: {plain.Alone:N0}/s alone, ");
                text.Append(CultureInfo.InvariantCulture, $"{plain.Beside:N0}/s during these transactions ");
                text.Append(CultureInfo.InvariantCulture, $"({plain.Ratio - 1:+0.0 %;-0.0 %}), ");
                text.AppendLine(CultureInfo.InvariantCulture, $"{plain.BesideRequests:N0}/s during the autocommit run");
            }
        }

        return text.ToString().TrimEnd();

        void Append(int clients, string where, TransactionFigures run)
        {
            text.Append(CultureInfo.InvariantCulture, $"{clients, 7}  {where, -10} {run.PerSecond, 11:N0} ");
            text.Append(CultureInfo.InvariantCulture, $"{run.FirstTries, 10:0.0 %} {run.ConflictsPerSecond, 12:N0} ");
            text.Append(CultureInfo.InvariantCulture, $"{run.P50, 8:0.00} {run.P99, 8:0.00} {run.Longest, 8:0}   ");
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{run.Begin:0.00}, {run.Statement:0.00}, {run.Commit:0.00}  {run.ProcessorMs, 13:0.00;;}"
            );
        }
    }

    /// <param name="Clients">The number of concurrent transactions.</param>
    /// <param name="Own">The results on three nodes.</param>
    /// <param name="Local">The results on a SQLite file; null if not measured.</param>
    /// <param name="Single">
    /// The results of the same statements as autocommit requests to the nodes; null if not measured.
    /// </param>
    /// <param name="Plain">The write rates of other clients; null if there were none.</param>
    internal sealed record Row(
        int Clients,
        TransactionFigures Own,
        TransactionFigures? Local,
        TransactionFigures? Single,
        PlainWrites? Plain
    )
    {
        /// <summary>The results on three nodes of another build; null if not measured.</summary>
        public TransactionFigures? OtherBuild { get; init; }
    }

    /// <summary>The write rates of clients that don't use interactive transactions.</summary>
    /// <param name="Alone">Writes per second with no other load.</param>
    /// <param name="Beside">Writes per second while the transactions run.</param>
    /// <param name="BesideRequests">Writes per second while the same statements run as autocommit requests.</param>
    /// <param name="Ratio">The second rate divided by the first, in the median round.</param>
    internal sealed record PlainWrites(double Alone, double Beside, double BesideRequests, double Ratio);
}
