using System.Globalization;
using System.Text;

namespace Graft.Bench.Transactions;

/// <summary>What <c>./bench transactions</c> found.</summary>
/// <param name="What">What the transactions did, in words.</param>
/// <param name="Rounds">How many of each were run, in turns. Each one's median round is reported.</param>
/// <param name="Seconds">How long a round was measured.</param>
/// <param name="Rows">One for each number of clients.</param>
internal sealed record TransactionsReport(
    string What, int Rounds, double Seconds, IReadOnlyList<TransactionsReport.Row> Rows)
{
    internal string ToText()
    {
        var text = new StringBuilder();
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"{What}; {Rounds} rounds of {Seconds:0.0} s of each in turns; the median round");
        text.AppendLine();
        text.Append("clients  where        commits/s  first try  conflicts/s   p50 ms   p99 ms  longest");
        text.AppendLine("   begin, statement, commit ms  processor ms");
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
                Append(row.Clients, "requests", single);
            }

            if (row.Plain is { } plain)
            {
                text.Append(CultureInfo.InvariantCulture, $"plain writes: {plain.Alone:N0}/s alone, ");
                text.Append(CultureInfo.InvariantCulture, $"{plain.Beside:N0}/s beside these transactions ");
                text.Append(CultureInfo.InvariantCulture, $"({plain.Ratio - 1:+0.0 %;-0.0 %}), ");
                text.AppendLine(CultureInfo.InvariantCulture, $"{plain.BesideRequests:N0}/s beside the requests");
            }
        }

        return text.ToString().TrimEnd();

        void Append(int clients, string where, TransactionFigures run)
        {
            text.Append(CultureInfo.InvariantCulture, $"{clients,7}  {where,-10} {run.PerSecond,11:N0} ");
            text.Append(CultureInfo.InvariantCulture, $"{run.FirstTries,10:0.0 %} {run.ConflictsPerSecond,12:N0} ");
            text.Append(CultureInfo.InvariantCulture, $"{run.P50,8:0.00} {run.P99,8:0.00} {run.Longest,8:0}   ");
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{run.Begin:0.00}, {run.Statement:0.00}, {run.Commit:0.00}  {run.ProcessorMs,13:0.00;;}");
        }
    }

    /// <param name="Clients">How many had a transaction at once.</param>
    /// <param name="Own">On three nodes.</param>
    /// <param name="Local">On a SQLite file; null if it wasn't measured.</param>
    /// <param name="Single">
    /// The same statements on the nodes as requests that take effect by themselves; null if that wasn't measured.
    /// </param>
    /// <param name="Plain">Writes of other clients; null if there were none.</param>
    internal sealed record Row(
        int Clients,
        TransactionFigures Own,
        TransactionFigures? Local,
        TransactionFigures? Single,
        PlainWrites? Plain)
    {
        /// <summary>On three nodes of another build; null if none was measured.</summary>
        public TransactionFigures? OtherBuild { get; init; }
    }

    /// <summary>Writes of clients that open no transactions.</summary>
    /// <param name="Alone">How many a second without the transactions.</param>
    /// <param name="Beside">How many a second beside them.</param>
    /// <param name="BesideRequests">How many beside the same statements without transactions.</param>
    /// <param name="Ratio">Of the second to the first, in the median round.</param>
    internal sealed record PlainWrites(double Alone, double Beside, double BesideRequests, double Ratio);
}
