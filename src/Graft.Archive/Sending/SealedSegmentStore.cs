using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads sealed segments. Several nodes may upload the same segment concurrently.</summary>
internal static class SealedSegmentStore
{
    /// <summary>Uploads entries as a sealed segment, unless it already exists.</summary>
    /// <exception cref="OtherWriterException">The existing segment has different entries.</exception>
    /// <exception cref="ArchiveException">The upload failed.</exception>
    internal static async Task SendAsync(ArchiveLocation place, LogPart part, CancellationToken cancellation)
    {
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(place.Cluster, place.Keys, part);
        if (await place.Store.PutAsync(name.ToString(), content, cancellation) != PutOutcome.Other)
        {
            return;
        }

        // Every object has its own salt, so different bytes don't imply different entries. Compare the digests.
        IReadOnlyList<LogRun> there = await LogObject.ReadRunsAsync(
            place.Store,
            name.ToString(),
            place.Keys,
            cancellation
        );
        if (there[0].Digest != part.Run.Digest)
        {
            throw new OtherWriterException(name.ToString());
        }
    }

    /// <summary>
    /// Writes a skip marker for each entry that these entries say to skip. Must be called before they are uploaded, so
    /// that a reader who finds them also finds the markers.
    /// </summary>
    internal static async Task WriteSkipsAsync(
        ArchiveLocation place,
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
                var name = new SkipName(place.Cluster, group, epoch, skipped);
                await SkipMark.WriteAsync(place.Store, name, place.Keys, cancellation);
            }
        }
    }
}
