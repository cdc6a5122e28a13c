using System.Globalization;

namespace Graft.Chaos;

/// <summary>How large a measured database is, and how many clients call it.</summary>
/// <param name="Gigabytes">The size of its file.</param>
/// <param name="Rows">How many rows its table has.</param>
internal sealed record DatabaseSize(double Gigabytes, long Rows)
{
    /// <summary>How many times larger a database is than the one that it's compared with.</summary>
    internal const int Factor = 10;

    private const double Giga = 1e9;
    private const int RowsOfGigabyte = 1_000_000;
    private const int RowsOfClient = 10_000;

    // What a row takes beside its text: its id, its header, its entry in the index.
    private const int OtherBytesOfRow = 40;
    private const int RowBytesMin = 50;

    // The rows of one request have to fit into it.
    private const int RowBytesMax = 2_000;

    internal int Clients => (int)Math.Max(1, Rows / RowsOfClient);

    /// <summary>How long the text of a row is.</summary>
    internal int TextBytes => (int)Math.Round((Gigabytes * Giga / Rows) - OtherBytesOfRow);

    internal DatabaseSize Tenth => new(Gigabytes / Factor, Rows / Factor);

    /// <summary>Checks what the command line asks for.</summary>
    /// <param name="gigabytes">The size of the file.</param>
    /// <param name="rows">Null: a million for each gigabyte.</param>
    /// <exception cref="FormatException">The rows would be too short or too long.</exception>
    internal static DatabaseSize Of(double gigabytes, int? rows)
    {
        double count = rows ?? Math.Round(gigabytes * RowsOfGigabyte);
        if (count is < Factor or > int.MaxValue)
        {
            throw new FormatException(string.Create(
                CultureInfo.InvariantCulture, $"That gives {count} rows. A table has {Factor} to {int.MaxValue}."));
        }

        double bytes = Math.Round(gigabytes * Giga / count);
        return bytes is >= RowBytesMin and <= RowBytesMax
            ? new DatabaseSize(gigabytes, (long)count)
            : throw new FormatException(string.Create(
                CultureInfo.InvariantCulture,
                $"That gives rows of {bytes} bytes. A row has {RowBytesMin} to {RowBytesMax}: change --rows."));
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Gigabytes:0.######} GB");
}
