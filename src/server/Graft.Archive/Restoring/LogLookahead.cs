using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>
/// Reads entries after a restore point, because they can show that the restored state is wrong: a command may skip an
/// earlier entry, or have an earlier timestamp.
/// </summary>
/// <remarks>Unreadable objects are ignored. They don't prevent the restore of an earlier point.</remarks>
internal static class LogLookahead
{
    // How much of the log directly after the restore point is read.
    private const int NearObjects = 32;
    private const long NearBytes = 16 << 20;

    /// <summary>Returns the segments that extend the log after an entry, in order.</summary>
    internal static List<ArchivedSegment> After(GroupHistory history, LogIndex entry)
    {
        var later = new List<ArchivedSegment>();
        foreach (ArchivedSegment piece in history.Pieces)
        {
            if (piece.Last > (later.Count == 0 ? entry : later[^1].Last))
            {
                later.Add(piece);
            }
        }

        return later;
    }

    /// <summary>Returns how many of the leading segments are always worth reading.</summary>
    internal static int CountNear(List<ArchivedSegment> later)
    {
        int count = 0;
        for (long bytes = 0; count < Math.Min(later.Count, NearObjects) && bytes < NearBytes; count++)
        {
            bytes += later[count].Bytes;
        }

        return count;
    }

    /// <summary>Passes a segment's entries after a given one to a callback.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task ReadAsync(
        GroupSource source,
        ArchivedSegment piece,
        LogIndex after,
        Action<StoredEntry> visit,
        CancellationToken cancellation
    )
    {
        try
        {
            using LogObject log = await LogObject.OpenAsync(source.Store, $"{piece.Object}", source.Keys, cancellation);
            while (await log.ReadAsync(cancellation) is { } entry)
            {
                if (log.Run.Group == source.Group && log.Run.First == piece.First && entry.Id.Index > after)
                {
                    visit(entry);
                }
            }
        }
        catch (ArchiveException exception) when (exception.IsOfObject || exception.Error == ArchiveError.Newer)
        {
            // See the remarks on the class.
        }
    }
}
