using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads sealed segments. Several nodes may upload the same segment concurrently.</summary>
internal static class SealedSegmentStore
{
    /// <summary>Uploads entries as a sealed segment, unless the segment already exists.</summary>
    /// <exception cref="ArchiveConflictException">The existing segment has different entries.</exception>
    /// <exception cref="ArchiveException">The upload failed.</exception>
    internal static async Task SendAsync(ArchiveLocation archive, LogPart part, CancellationToken cancellation)
    {
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(archive.Cluster, archive.Keys, part);
        archive.OwnSegments[name.ToString()] = true;
        if (await archive.Store.PutAsync(name.ToString(), content, cancellation) != PutOutcome.Other)
        {
            return;
        }

        archive.OwnSegments.TryRemove(name.ToString(), out _);

        // Every object has its own salt, so different bytes don't imply different entries. Compare the digests.
        IReadOnlyList<LogRun> existing = await LogObject.ReadRunsAsync(
            archive.Store,
            name.ToString(),
            archive.Keys,
            cancellation
        );
        if (existing[0].Digest != part.Run.Digest)
        {
            throw new ArchiveConflictException(name.ToString());
        }
    }

    /// <summary>
    /// Writes a skip marker for each skip instruction among these entries. Must be called before the entries are
    /// uploaded, so that a reader that finds the entries also finds the markers.
    /// </summary>
    internal static async Task WriteSkipsAsync(
        ArchiveLocation archive,
        GroupId group,
        Epoch epoch,
        IReadOnlyList<StoredEntry> entries,
        CancellationToken cancellation
    )
    {
        foreach (StoredEntry entry in entries)
        {
            if (LogReplay.SkippedBy(entry) is { } skipped)
            {
                var name = new SkipName(archive.Cluster, group, epoch, skipped);
                await SkipMark.WriteAsync(archive.Store, name, archive.Keys, cancellation);
            }
        }
    }
}
