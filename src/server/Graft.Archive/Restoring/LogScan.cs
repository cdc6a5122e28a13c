using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Reads each of a group's archived entries once, continuing across gaps.</summary>
/// <remarks>Not thread-safe.</remarks>
/// <param name="source">The archive.</param>
/// <param name="since">The objects before the first one that reaches this time are skipped.</param>
internal sealed class LogScan(GroupSource source, DateTimeOffset since) : IDisposable
{
    private readonly HashSet<string> _excluded = new(StringComparer.Ordinal);
    private readonly List<ArchiveException> _unread = [];
    private readonly List<IndexRange> _read = [];
    private List<(Epoch Epoch, IndexRange Entries)> _wanted = [];
    private GroupListing? _first;
    private IReadOnlyList<GroupHistory>? _listed;
    private LogObject? _object;
    private string _name = "";
    private (ulong Epoch, LogIndex Last) _reached;

    /// <summary>The errors for unreadable objects. Entries found only in those objects were skipped.</summary>
    internal IReadOnlyList<ArchiveException> Unread => _unread;

    /// <summary>After the last entry: the entries that are missing from the archive or couldn't be read.</summary>
    internal IReadOnlyList<IndexRange> Gaps =>
        [.. _wanted.SelectMany(wanted => wanted.Entries.Without(IndexRange.Join(_read)))];

    /// <summary>After the first read: the group's histories, newest epoch first.</summary>
    internal IReadOnlyList<GroupHistory> Histories => _first?.Histories ?? [];

    /// <inheritdoc cref="GroupListing.FindLaterWrites"/>
    internal ArchiveException? FindLaterWrites(DateTimeOffset now) => _first?.FindLaterWrites(now);

    /// <summary>Reads the next entry.</summary>
    /// <returns>Null after the last entry.</returns>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<StoredEntry?> ReadAsync(CancellationToken cancellation)
    {
        if (_first is null)
        {
            _first = await source.ReadAsync(cancellation);
            _listed = _first.Histories;
            _unread.AddRange(_first.UnreadableTails);
            _wanted =
            [
                .. from history in _listed.Reverse()
                let wanted = WantedIn(history)
                where wanted.First <= wanted.Last
                select (history.Epoch, wanted),
            ];
        }

        while (true)
        {
            try
            {
                if (_object is null)
                {
                    if (FindNext() is not { } next)
                    {
                        return null;
                    }

                    _name = next.ToString();
                    _object = await LogObject.OpenAsync(source.Store, _name, source.Keys, cancellation);
                }

                StoredEntry? entry = await _object.ReadAsync(cancellation);
                if (entry is null)
                {
                    // Never reopen a fully read object, even if the listing claims that the object has more entries.
                    _excluded.Add(_name);
                    Dispose();
                }
                else if (TryAdvance(_object.Run, entry.Value.Id.Index))
                {
                    return entry;
                }
            }
            catch (ArchiveException exception) when (exception.IsOfObject && exception.Mismatch != KeyMismatch.NoKeys)
            {
                Dispose();
                _excluded.Add(_name);
                if (exception.Error != ArchiveError.NotFound)
                {
                    _unread.Add(exception);
                }
                else
                {
                    // A tail was sealed and deleted. A new listing shows the segment with the same entries.
                    _listed = await source.ListAsync(cancellation);
                }
            }
        }
    }

    public void Dispose()
    {
        _object?.Dispose();
        _object = null;
    }

    // Timestamps can be out of order, so only a prefix of the log is skipped.
    private IndexRange WantedIn(GroupHistory history)
    {
        if (history.Pieces is not [var first, ..])
        {
            return new(new(1), default);
        }

        LogIndex start =
            history.Bases is [var oldest, ..] && oldest.Last < first.First ? oldest.Last.Next : first.First;
        foreach (ArchivedSegment piece in history.Pieces.TakeWhile(piece => piece.Time < since))
        {
            start = LogIndex.Max(start, piece.Last.Next);
        }

        // A base snapshot with a later time than the log's contains writes that the log lacks.
        DateTimeOffset logged = history.Pieces.Max(static piece => piece.Time);
        LogIndex end = history.Bases.LastOrDefault(each => each.Name.Time > logged && each.Name.Time >= since)?.Last
            ?? default;
        return new(start, LogIndex.Max(end, history.LastLogged));
    }

    private ObjectName? FindNext() =>
        (
            from history in _listed!.Reverse()
            where history.Epoch.Value >= _reached.Epoch
            from wanted in _wanted
            where wanted.Epoch == history.Epoch
            from piece in history.Pieces
            where
                (history.Epoch.Value > _reached.Epoch || piece.Last > _reached.Last)
                && piece.Last >= wanted.Entries.First
                && !_excluded.Contains(piece.Object.ToString())
            select piece.Object
        ).FirstOrDefault();

    private bool TryAdvance(LogRun run, LogIndex index)
    {
        if (
            run.Group != source.Group
            || (run.Epoch.Value, index.Value).CompareTo((_reached.Epoch, _reached.Last.Value)) <= 0
        )
        {
            return false;
        }

        if (_read is [.., var last] && last.Last.Next == index)
        {
            _read[^1] = last with { Last = index };
        }
        else
        {
            _read.Add(new(index, index));
        }

        _reached = (run.Epoch.Value, index);
        return true;
    }
}
