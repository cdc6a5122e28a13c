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

    // The webhook that needs even the oldest change.
    private Webhook? Blocker =>
        Retained is { OldestPosition: var oldest }
        && ChangeTrim.FindSlowest(Webhooks, Retained.StartsWithReset ? 0 : oldest) is { } slowest
        && slowest.Progress.Position <= oldest
            ? slowest
            : null;

    /// <summary>Returns the command that makes space for a write; null if nothing can be deleted.</summary>
    internal byte[]? TrimFor(long bytes) => Blocker is null ? new ChangeTrim(bytes, HeadroomWanted).Encode() : null;

    /// <summary>Returns the command that keeps the database away from its size limit; null if none is due.</summary>
    /// <remarks>If rows fill most of the disk, subscribers still get a share of the remaining space.</remarks>
    /// <param name="headroom">How much data can still be added.</param>
    internal byte[]? TrimAhead(long headroom) =>
        headroom < Math.Min(HeadroomWanted * 3 / 4, Retained?.Bytes ?? 0) && Blocker is null
            ? new ChangeTrim(0, HeadroomWanted - headroom).Encode()
            : null;

    /// <summary>Names the changes and the commands that free their space; null if that space is negligible.</summary>
    internal string? Advise()
    {
        long bytes = Retained?.Bytes ?? 0;
        if (bytes < Math.Max(ChangeRetention.BytesMin, DatabaseBytes / 100))
        {
            return null;
        }

        long kibibytes = Math.Max(ChangeRetention.BytesMin, bytes / 2) >> 10;
        string lower = string.Create(CultureInfo.InvariantCulture, $"'graft configuration set changes={kibibytes}KiB'");
        string history = $"The data includes {DiskUsage.Format(bytes)} of retained row changes";
        return Blocker is { Name: var name }
            ? $"{history}, which webhook {name} has yet to deliver. To discard them, run 'graft webhook remove {name}' "
                + $"or {lower}"
            : $"{history}. To keep fewer, run {lower}";
    }
}
