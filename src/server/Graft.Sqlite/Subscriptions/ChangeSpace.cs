using System.Globalization;

namespace Graft.Sqlite;

/// <summary>Decides when retained row changes give up their disk space (docs/internals/row-changes.md, R11).</summary>
/// <param name="Retained">Recent statistics; null if there are none yet.</param>
/// <param name="Webhooks">The committed webhooks.</param>
/// <param name="DatabaseBytes">The size of the database, including the changes and free pages.</param>
internal readonly record struct ChangeSpace(
    ChangeStatistics? Retained,
    IReadOnlyList<Webhook> Webhooks,
    long DatabaseBytes
)
{
    // More than the tenth below which a node reports low disk space.
    private long HeadroomWanted => DatabaseBytes / 5;

    private Webhook? Slowest =>
        ChangeTrim.FindSlowest(Webhooks, Retained is { StartsWithReset: false } ? Retained.OldestPosition : 0);

    // Whether a webhook needs even the oldest change.
    private bool IsBlocked => Slowest?.Progress.Position <= Retained?.OldestPosition;

    /// <summary>Returns the command that makes space for a write; null if nothing can be deleted.</summary>
    internal byte[]? TrimFor(long bytes) => IsBlocked ? null : new ChangeTrim(bytes, HeadroomWanted).Encode();

    /// <summary>Returns the command that keeps the database away from its size limit; null if none is due.</summary>
    /// <remarks>If rows fill most of the disk, subscribers still get a share of the remaining space.</remarks>
    /// <param name="headroom">How much data can still be added.</param>
    internal byte[]? TrimAhead(long headroom) =>
        headroom < Math.Min(HeadroomWanted * 3 / 4, Retained?.Bytes ?? 0) && !IsBlocked
            ? new ChangeTrim(0, HeadroomWanted - headroom).Encode()
            : null;

    /// <summary>Names the changes and the commands that free their space; null if that space is negligible.</summary>
    /// <param name="flag">Selects the database in the commands.</param>
    internal string? Advise(string flag)
    {
        long bytes = Retained?.Bytes ?? 0;
        if (bytes < Math.Max(ChangeRetention.BytesMin, DatabaseBytes / 100))
        {
            return null;
        }

        long kibibytes = Math.Max(ChangeRetention.BytesMin, bytes / 2) >> 10;
        string lower = string.Create(
            CultureInfo.InvariantCulture,
            $"'graft configuration set changes={kibibytes}KiB{flag}'"
        );
        string history = $"The data includes {DiskUsage.Format(bytes)} of retained row changes";
        return Slowest is { Name: var name } slowest && slowest.Progress.Position < Retained!.NewestPosition
            ? $"{history}, and webhook {name} is behind. To discard its changes, run "
                + $"'graft webhook remove {name}{flag}' or {lower}"
            : $"{history}. To keep fewer, run {lower}";
    }
}
