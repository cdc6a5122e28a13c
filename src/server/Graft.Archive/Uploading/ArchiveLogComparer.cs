using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Compares archived entries with this node's log.</summary>
internal static class ArchiveLogComparer
{
    private const int PageBytes = 1 << 20;

    /// <summary>Checks whether archived entries match this node's log.</summary>
    /// <param name="group">The group.</param>
    /// <param name="run">The archived entries.</param>
    /// <param name="committed">A commit index that covers the entries, or else one that a quorum confirmed.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <returns>
    /// Whether the entries match, or null if that is unknown because the log was compacted or the entries are from an
    /// earlier epoch.
    /// </returns>
    internal static async Task<bool?> HasAsync(
        IArchivedGroup group,
        LogRun run,
        LogIndex committed,
        CancellationToken cancellation
    )
    {
        if (run.Epoch != group.Epoch)
        {
            // An earlier epoch may end with writes that the recovered cluster lost.
            return run.Epoch.Number < group.Epoch.Number ? null : false;
        }

        if (run.Last > committed)
        {
            return false;
        }

        uint digest = 0;
        LogIndex next = run.First;
        while (next <= run.Last)
        {
            EntryPage page = await group.ReadAsync(next, PageBytes, cancellation);
            if (page.IsCut || page.Entries.Count == 0)
            {
                return null;
            }

            foreach (StoredEntry entry in page.Entries.TakeWhile(entry => entry.Id.Index <= run.Last))
            {
                digest = LogPart.Digest(digest, entry);
                next = entry.Id.Index.Next;
            }
        }

        return digest == run.Digest;
    }

    /// <summary>Returns an entry's fingerprint, or the default if this log doesn't contain the entry.</summary>
    internal static async Task<EntryMark> MarkAsync(
        IArchivedGroup group,
        LogIndex index,
        CancellationToken cancellation
    )
    {
        if (index == default)
        {
            return default;
        }

        EntryPage page = await group.ReadAsync(index, 1, cancellation);
        return page.Entries.Count > 0 ? EntryMark.Of(page.Entries[0]) : default;
    }
}
