using System.Globalization;

namespace Graft.Chaos;

/// <summary>The size of a measured database and its number of clients.</summary>
/// <param name="Gigabytes">The file size.</param>
/// <param name="Rows">The number of rows in its table.</param>
internal sealed record DatabaseSize(double Gigabytes, long Rows)
{
    /// <summary>The size ratio between the measured database and its baseline.</summary>
    internal const int Factor = 10;

    private const double Giga = 1e9;
    private const int RowsOfGigabyte = 1_000_000;
    private const int RowsOfClient = 10_000;

    // The per-row overhead: id, header and index entry.
    private const int OtherBytesOfRow = 40;
    private const int RowBytesMin = 50;

    // A batch of rows must fit into one request.
    private const int RowBytesMax = 2_000;

    internal int Clients => (int)Math.Max(1, Rows / RowsOfClient);

    /// <summary>The length of a row's text.</summary>
    internal int TextBytes => (int)Math.Round((Gigabytes * Giga / Rows) - OtherBytesOfRow);

    internal DatabaseSize Tenth => new(Gigabytes / Factor, Rows / Factor);

    /// <summary>Validates the size given on the command line.</summary>
    /// <param name="gigabytes">The file size.</param>
    /// <param name="rows">The row count; null for a million per gigabyte.</param>
    /// <exception cref="FormatException">The row count or the row size is out of range.</exception>
    internal static DatabaseSize Of(double gigabytes, int? rows)
    {
        double count = rows ?? Math.Round(gigabytes * RowsOfGigabyte);
        if (count is < Factor or > int.MaxValue)
        {
            throw new FormatException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"These options give {count} rows, but the table must have {Factor} to {int.MaxValue} rows."
                )
            );
        }

        double bytes = Math.Round(gigabytes * Giga / count);
        return bytes is >= RowBytesMin and <= RowBytesMax
            ? new DatabaseSize(gigabytes, (long)count)
            : throw new FormatException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"These options give rows of {bytes} bytes, but a row must have {RowBytesMin} to {RowBytesMax} "
                        + $"bytes. Change --rows."
                )
            );
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Gigabytes:0.######} GB");
}
