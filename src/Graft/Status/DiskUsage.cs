using System.Globalization;

namespace Graft;

/// <summary>What uses the disk of a node.</summary>
/// <param name="FreeBytes">The free space.</param>
/// <param name="GrowthBytes">How much data can still be added to the largest group.</param>
/// <param name="Holders">The space by kind of file.</param>
internal sealed record DiskUsage(long FreeBytes, long GrowthBytes, IReadOnlyList<(string Name, long Bytes)> Holders)
{
    /// <summary>Whether the largest group can grow by less than a tenth.</summary>
    internal bool IsLow { get; init; }

    /// <summary>Formats a size in the decimal units that the <c>graft</c> command prints.</summary>
    internal static string Format(long bytes) =>
        bytes switch
        {
            < 1000 => string.Create(CultureInfo.InvariantCulture, $"{Math.Max(0, bytes)} bytes"),
            < 1_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e3:0.#} kB"),
            < 1_000_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:0.#} MB"),
            _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e9:0.##} GB"),
        };

    /// <summary>Lists the holders, largest first, such as <c>data 90 MB, log 67 MB</c>.</summary>
    internal string ListHolders() =>
        string.Join(
            ", ",
            Holders
                .Where(static holder => holder.Bytes > 0)
                .OrderByDescending(static holder => holder.Bytes)
                .Select(static holder => $"{holder.Name} {Format(holder.Bytes)}")
        );

    /// <summary>Returns a sentence, with a leading space, to append to an error message.</summary>
    internal string Explain() => $" Disk usage: {ListHolders()}; {Format(FreeBytes)} free.";
}
