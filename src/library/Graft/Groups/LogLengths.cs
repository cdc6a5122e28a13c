using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Estimates the number of log bytes between two entries of a group.</summary>
/// <remarks>
/// Keeps one running total per <see cref="Step"/> bytes, which needs little memory and is accurate to about that size.
/// </remarks>
internal sealed class LogLengths
{
    internal const long Step = 256 << 10;

    // The last entry of each chunk, with the cumulative size up to that entry.
    private readonly List<(LogIndex Last, long Total)> _chunks = [];
    private long _lastChunkBytes;

    /// <param name="found">The runs of entries that the log contained at startup.</param>
    internal LogLengths(ReadOnlySpan<SizedRun> found)
    {
        foreach (SizedRun run in found)
        {
            // A run may span a whole segment, so split the run into chunks, assuming entries of equal size.
            ulong entries = (ulong)Math.Max(1, Step / Math.Max(1, run.MeanBytes));
            for (ulong last = run.First.Value - 1; last < run.Last.Value; )
            {
                ulong count = Math.Min(entries, run.Last.Value - last);
                last += count;
                Add(new LogIndex(last), (long)Math.Ceiling(count * run.MeanBytes));
            }
        }
    }

    /// <summary>Adds entries that follow the previously counted ones. No entry is counted twice.</summary>
    /// <param name="last">The last of the entries.</param>
    /// <param name="bytes">Their total size.</param>
    internal void Add(LogIndex last, long bytes)
    {
        (LogIndex end, long total) = _chunks.Count > 0 ? _chunks[^1] : default;
        if (last <= end)
        {
            return;
        }

        if (_chunks.Count > 0 && _lastChunkBytes + bytes <= Step)
        {
            _lastChunkBytes += bytes;
            _chunks[^1] = (last, total + bytes);
        }
        else
        {
            _lastChunkBytes = bytes;
            _chunks.Add((last, total + bytes));
        }
    }

    /// <summary>
    /// Returns the index after which at most <paramref name="bytes"/> of log remain up to <paramref name="end"/>, or
    /// zero if the whole log is within that size.
    /// </summary>
    internal LogIndex Back(LogIndex end, long bytes)
    {
        int at = _chunks.FindLastIndex(chunk => chunk.Last <= end);
        if (at < 0)
        {
            return LogIndex.Zero;
        }

        long least = _chunks[at].Total - bytes;
        return least <= 0 ? LogIndex.Zero : _chunks.Find(chunk => chunk.Total >= least).Last;
    }

    /// <summary>Discards the totals for entries before <paramref name="start"/>.</summary>
    internal void Forget(LogIndex start)
    {
        // Keep the preceding chunk, whose end marks the start of the next.
        int obsolete = _chunks.FindLastIndex(chunk => chunk.Last <= start);
        if (obsolete > 0)
        {
            _chunks.RemoveRange(0, obsolete);
        }
    }
}
