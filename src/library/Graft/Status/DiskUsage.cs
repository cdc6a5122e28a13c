using System.Globalization;
using Graft.Consensus;

namespace Graft;

/// <summary>What uses the disk of a node.</summary>
/// <param name="FreeBytes">The free space.</param>
/// <param name="GrowthBytes">How much data can still be added to the largest group.</param>
/// <param name="Holders">The space by kind of file.</param>
internal sealed record DiskUsage(long FreeBytes, long GrowthBytes, IReadOnlyList<(string Name, long Bytes)> Holders)
{
    /// <summary>Whether the largest group can grow by less than a tenth.</summary>
    internal bool IsLow { get; init; }

    /// <summary>How to free the space of the history in the largest group's data, or null.</summary>
    internal string? HistoryAdvice { get; init; }

    internal GroupId LargestGroup { get; init; }

    private string Advice => HistoryAdvice is null ? "" : $". {HistoryAdvice}";

    /// <summary>Formats a size in the decimal units that the <c>graft</c> command prints.</summary>
    internal static string Format(long bytes) =>
        bytes switch
        {
            < 1000 => string.Create(CultureInfo.InvariantCulture, $"{Math.Max(0, bytes)} bytes"),
            < 1_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e3:0.#} kB"),
            < 1_000_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:0.#} MB"),
            _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e9:0.##} GB"),
        };

    /// <summary>Lists the holders, largest first, such as <c>data 90 MB, log 67 MB</c>, and any advice.</summary>
    internal string ListHolders() => ListSizes() + Advice;

    /// <summary>Returns the text, with a leading space, to append to an error message.</summary>
    /// <param name="group">
    /// The group whose client gets the message. The advice names a database and its webhooks, so the clients of other
    /// named databases don't get it.
    /// </param>
    internal string Explain(GroupId group) =>
        $" Disk usage: {ListSizes()}; {Format(FreeBytes)} free"
        + $"{(group == LargestGroup || !GroupNames.IsAssigned(group) ? Advice : "")}.";

    private string ListSizes() =>
        string.Join(
            ", ",
            Holders
                .Where(static holder => holder.Bytes > 0)
                .OrderByDescending(static holder => holder.Bytes)
                .Select(static holder => $"{holder.Name} {Format(holder.Bytes)}")
        );
}
