using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Skip markers: empty objects whose names identify entries that must not be applied.</summary>
internal static class SkipMark
{
    /// <summary>Records in the archive that an entry is skipped. Idempotent.</summary>
    internal static async Task WriteAsync(
        IArchiveStore store,
        SkipName name,
        ArchiveKeys keys,
        CancellationToken cancellation
    )
    {
        using var writer = new ObjectWriter(name, keys);
        await store.PutAsync(name.ToString(), writer.Complete(), cancellation);
    }

    /// <summary>Verifies listed skip markers.</summary>
    /// <returns>The entries that must not be applied.</returns>
    /// <exception cref="ArchiveException">A marker is missing, corrupt or not authentic.</exception>
    internal static async Task<IReadOnlyList<LogIndex>> ReadAsync(
        IArchiveStore store,
        IEnumerable<SkipName> names,
        ArchiveKeys keys,
        CancellationToken cancellation
    )
    {
        var skipped = new List<LogIndex>();
        byte[] buffer = new byte[1];
        foreach (SkipName name in names)
        {
            using ObjectReader reader = await ObjectReader.OpenAsync(
                store,
                name.ToString(),
                keys,
                ObjectHeader.Size * 4,
                cancellation
            );
            if (await reader.ReadAsync(buffer, cancellation) > 0)
            {
                throw reader.Damaged("a skip marker must be empty.");
            }

            skipped.Add(name.Index);
        }

        return skipped;
    }
}
