using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Reads the entries of a restore plan in order, each exactly once.</summary>
/// <remarks>
/// <para>
/// Where one object ends and the next continues, both must agree on the entry at the boundary. If they don't, two
/// clusters have written to the archive, and their entries must not be mixed.
/// </para>
/// <para>Not thread-safe.</para>
/// </remarks>
/// <param name="store">The store that holds the objects.</param>
/// <param name="keys">The archive's encryption keys.</param>
/// <param name="history">The history that the plan was made from.</param>
/// <param name="plan">The plan.</param>
internal sealed class PlanReader(IArchiveStore store, ArchiveKeys keys, GroupHistory history, RestorePlan plan)
    : IDisposable
{
    private const int PageBytes = 1 << 20;

    private LogObject? _object;
    private int _piece;
    private LogIndex _last = plan.Base?.Last ?? default;
    private EntryMark _mark = new(plan.Base?.Name.Last.Term ?? default, Checksum: 0);

    /// <summary>Reads about one mebibyte of entries.</summary>
    /// <returns>The entries. Empty only at the end.</returns>
    /// <exception cref="ArchiveException">
    /// An object is corrupt or missing. A tail may have been sealed and deleted since the listing. In that case, list
    /// again and continue after the last entry read.
    /// </exception>
    internal async Task<IReadOnlyList<StoredEntry>> ReadAsync(CancellationToken cancellation)
    {
        var page = new List<StoredEntry>();
        for (int bytes = 0; bytes < PageBytes && await ReadNextAsync(cancellation) is { } entry; )
        {
            page.Add(entry);
            bytes += entry.Payload.Length + LogFormat.EntryHeadBytes;
        }

        return page;
    }

    public void Dispose() => _object?.Dispose();

    private async ValueTask<StoredEntry?> ReadNextAsync(CancellationToken cancellation)
    {
        while (_piece < plan.Log.Count)
        {
            PlannedSegment piece = plan.Log[_piece];
            if (_last >= piece.Last)
            {
                _object?.Dispose();
                _object = null;
                _piece++;
                continue;
            }

            string name = piece.Piece.Object.ToString();
            _object ??= await LogObject.OpenAsync(store, name, keys, cancellation);
            StoredEntry entry = await _object.ReadAsync(cancellation)
                ?? throw ArchiveException.Damaged(name, $"entry {_last.Next.Value} is missing.");
            if (IsOurs(_object.Run) && Follows(name, _object.Run, entry))
            {
                (_last, _mark) = (entry.Id.Index, EntryMark.Of(entry));
                return entry;
            }
        }

        return null;
    }

    private bool IsOurs(LogRun run) => (run.Group, run.Epoch) == (history.Group, history.Epoch);

    // Returns whether this is the next entry to return; false for entries that were already read. Throws if the object
    // disagrees with the last entry read.
    private bool Follows(string name, LogRun run, in StoredEntry entry)
    {
        LogIndex index = entry.Id.Index;
        EntryMark actual =
            index == _last ? EntryMark.Of(entry)
            : index == _last.Next && index == run.First ? run.Before
            : _mark;
        return actual.MayMatch(_mark)
            ? index == _last.Next
            : throw new ArchiveException(
                ArchiveError.Damaged,
                $"{name} conflicts with the preceding objects in the archive: entry {_last.Value} differs. Two "
                    + "clusters have written to this archive, for example a cluster and a copy of that cluster."
            )
            {
                Object = name,
            };
    }
}
