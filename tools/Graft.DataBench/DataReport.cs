using System.Globalization;
using System.Text;

namespace Graft.DataBench;

/// <summary>The results of <c>./bench dotnet</c>.</summary>
/// <param name="Rounds">The number of alternating rounds per database. The median round is reported.</param>
/// <param name="Seconds">The measurement time per round.</param>
/// <param name="Rows">One row per workload, client count and database.</param>
internal sealed record DataReport(int Rounds, double Seconds, IReadOnlyList<DataReport.Row> Rows)
{
    internal string ToText()
    {
        var text = new StringBuilder();
        text.AppendLine(CultureInfo.InvariantCulture, $"median of {Rounds} interleaved rounds of {Seconds:0.0} s each");
        text.AppendLine();
        text.AppendLine("workload                clients  database          ops/s     p50 ms     p99 ms");
        string last = "";
        foreach (Row row in Rows)
        {
            string head = string.Create(CultureInfo.InvariantCulture, $"{row.Work, -22}  {row.Clients, 7}");
            text.Append(head == last ? new string(' ', head.Length) : head);
            text.Append(CultureInfo.InvariantCulture, $"  {row.Database, -15} {row.Figures.PerSecond, 8:N0} ");
            text.AppendLine(CultureInfo.InvariantCulture, $"{row.Figures.P50, 10:0.00} {row.Figures.P99, 10:0.00}");
            last = head;
        }

        return text.ToString().TrimEnd();
    }

    /// <param name="Work">The workload's name.</param>
    /// <param name="Clients">The number of concurrent clients.</param>
    /// <param name="Database">The database's name.</param>
    /// <param name="Figures">The median round.</param>
    internal sealed record Row(string Work, int Clients, string Database, ShopFigures Figures);
}
