using System.Globalization;
using System.Text;

namespace Graft.Bench.Follower;

/// <summary>The results of <c>./bench follower</c>.</summary>
/// <param name="PayloadBytes">The payload size of an entry.</param>
/// <param name="Rows">One row per append size.</param>
internal sealed record FollowerReport(int PayloadBytes, IReadOnlyList<FollowerReport.Row> Rows)
{
    /// <summary>
    /// The marginal allocation per entry: the difference in bytes between the largest and the smallest append, divided
    /// by their difference in entries.
    /// </summary>
    public double BytesPerEntry =>
        (Rows[^1].BytesPerAppend - Rows[0].BytesPerAppend) / (Rows[^1].Entries - Rows[0].Entries);

    internal string ToText()
    {
        var text = new StringBuilder();
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"follower, from frame to state machine: entries of {PayloadBytes} bytes, one append at a time"
        );
        text.AppendLine("entries per append  appends    entries/s  bytes allocated per append");
        foreach (Row row in Rows)
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{row.Entries, 18}  {row.Appends, 7:N0}  {row.PerSecond, 11:N0}  {row.BytesPerAppend, 26:N0}"
            );
            foreach ((string type, long samples) in row.Types ?? [])
            {
                text.AppendLine(CultureInfo.InvariantCulture, $"{samples, 26:N0} × {type}");
            }
        }

        text.Append(
            CultureInfo.InvariantCulture,
            $"allocated per entry: {BytesPerEntry:0.00} bytes, from the difference between the first and last rows"
        );
        return text.ToString();
    }

    /// <param name="Entries">The number of entries per append.</param>
    /// <param name="Appends">The number of appends.</param>
    /// <param name="PerSecond">Entries per second.</param>
    /// <param name="BytesPerAppend">The bytes that the whole process allocated per append.</param>
    internal sealed record Row(int Entries, long Appends, double PerSecond, double BytesPerAppend)
    {
        /// <summary>The allocated types and their sample counts, from a separate pass; null if not sampled.</summary>
        public IReadOnlyList<KeyValuePair<string, long>>? Types { get; init; }
    }
}
