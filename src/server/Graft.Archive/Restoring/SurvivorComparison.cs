using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Compares an archive with the log of a node that survived a loss of quorum.</summary>
internal static class SurvivorComparison
{
    /// <summary>Returns the archived history that has writes which the survivor lacks, or null if none has.</summary>
    /// <exception cref="ArchiveException">The archive can't be read, or doesn't show the answer.</exception>
    internal static async Task<GroupHistory?> FindNewerAsync(
        GroupSource source,
        SurvivorState survivor,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        GroupListing listing = await source.ReadAsync(cancellationToken);
        if (listing.Histories is [var newest, ..] && newest.Epoch.Number > survivor.Epoch.Number)
        {
            return newest;
        }

        GroupHistory? history = listing.Histories.FirstOrDefault(each => each.Epoch == survivor.Epoch);
        if (history is not null && await HasMissingWriteAsync(source, history, survivor, cancellationToken))
        {
            return history;
        }

        return listing.FindLaterWrites(now) is { } unreadable ? throw unreadable
            : history is null
                ? throw new ArchiveException(
                    ArchiveError.NotFound,
                    $"{source.Store.Location} has no data of cluster {source.Cluster} in epoch {survivor.Epoch.Number}."
                )
            : null;
    }

    private static async Task<bool> HasMissingWriteAsync(
        GroupSource source,
        GroupHistory history,
        SurvivorState survivor,
        CancellationToken cancellationToken
    )
    {
        // The entries that only a base snapshot covers can't be inspected, so they count as writes.
        if (
            history.Bases.Any(each =>
                IsMissing(each.Name.Last)
                && !history.Logged.Any(range => range.Contains(survivor.Commit.Next) && range.Contains(each.Last))
            )
        )
        {
            return true;
        }

        foreach (ArchivedSegment segment in history.Pieces.Where(each => each.Last > survivor.Commit).Reverse())
        {
            using LogObject log = await LogObject.OpenAsync(
                source.Store,
                $"{segment.Object}",
                source.Keys,
                cancellationToken
            );
            while (await log.ReadAsync(cancellationToken) is { } entry)
            {
                if (
                    (log.Run.Group, log.Run.Epoch) == (history.Group, history.Epoch)
                    && IsMissing(entry.Id)
                    && IsWrite(entry)
                )
                {
                    return true;
                }
            }
        }

        return false;

        // A deposed leader's log can be longer than the archive's, and still lack the entries of later terms.
        bool IsMissing(EntryId id) => id.Index > survivor.Last.Index || id.Term > survivor.Last.Term;
    }

    private static bool IsWrite(in StoredEntry entry) =>
        entry.Kind == EntryKind.Command
        && (
            !EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out _)
            || envelope.Form == WriteForm.Command
        );
}
