using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>The entries that a replay must not apply, according to skip markers and the log's skip commands.</summary>
/// <remarks>A marker only announces a later skip command, so the log can replace a lost or unreadable marker.</remarks>
/// <param name="source">The archive.</param>
internal sealed class SkippedEntries(GroupSource source)
{
    private readonly HashSet<LogIndex> _confirmed = [];

    /// <summary>Returns the skipped entries for a replay that starts after a snapshot.</summary>
    /// <exception cref="ArchiveException">A marker is unreadable, and the log doesn't confirm it.</exception>
    internal async Task<IReadOnlyCollection<LogIndex>> ReadAsync(
        GroupHistory history,
        LogIndex snapshot,
        CancellationToken cancellation
    )
    {
        foreach (SkipName marker in history.Skips.Where(each => !_confirmed.Contains(each.Index)))
        {
            try
            {
                _confirmed.UnionWith(await SkipMark.ReadAsync(source.Store, [marker], source.Keys, cancellation));
            }
            catch (ArchiveException exception) when (exception.IsOfObject && marker.Index <= snapshot)
            {
                // Treat the marker as missing, so that a stray object can't make the snapshot unusable. If the snapshot
                // does include a skipped entry, the replay finds the skip command and starts over.
            }
            catch (ArchiveException exception) when (exception.IsOfObject)
            {
                foreach (ArchivedSegment piece in LogLookahead.After(history, marker.Index))
                {
                    await LogLookahead.ReadAsync(source, piece, marker.Index, entry => Add(entry), cancellation);
                    if (_confirmed.Contains(marker.Index))
                    {
                        break;
                    }
                }

                if (!_confirmed.Contains(marker.Index))
                {
                    throw;
                }
            }
        }

        return [.. _confirmed];
    }

    /// <summary>Records an entry if it is a skip command.</summary>
    /// <returns>The skipped entry, or null for any other entry.</returns>
    internal LogIndex? Add(in StoredEntry entry)
    {
        LogIndex? skipped = LogReplay.SkippedBy(entry);
        if (skipped is { } index)
        {
            _confirmed.Add(index);
        }

        return skipped;
    }

    /// <summary>Records the skip commands that closely follow an entry.</summary>
    /// <returns>The entries that those commands skip.</returns>
    internal async Task<List<LogIndex>> FindAfterAsync(
        GroupHistory history,
        LogIndex last,
        CancellationToken cancellation
    )
    {
        var found = new List<LogIndex>();
        List<ArchivedSegment> later = LogLookahead.After(history, last);
        foreach (ArchivedSegment piece in later.Take(LogLookahead.CountNear(later)))
        {
            await LogLookahead.ReadAsync(source, piece, last, Visit, cancellation);
        }

        return found;

        void Visit(StoredEntry entry)
        {
            if (Add(entry) is { } skipped)
            {
                found.Add(skipped);
            }
        }
    }
}
