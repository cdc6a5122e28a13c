using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Reads each of a group's archived entries once, continuing across gaps.</summary>
/// <remarks>Not thread-safe.</remarks>
/// <param name="source">The archive.</param>
/// <param name="since">Objects that end before this time are skipped.</param>
internal sealed class LogScan(GroupSource source, DateTimeOffset since) : IDisposable
{
    private readonly HashSet<string> _excluded = new(StringComparer.Ordinal);
    private readonly List<ArchiveException> _unread = [];
    private IReadOnlyList<GroupHistory>? _listed;
    private LogObject? _object;
    private string _name = "";
    private (ulong Epoch, LogIndex Last) _reached;

    /// <summary>The errors for unreadable objects. Entries found only in those objects were skipped.</summary>
    internal IReadOnlyList<ArchiveException> Unread => _unread;

    /// <summary>Reads the next entry.</summary>
    /// <returns>Null after the last entry.</returns>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<StoredEntry?> ReadAsync(CancellationToken cancellation)
    {
        _listed ??= await source.ListAsync(cancellation);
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
            catch (ArchiveException exception) when (exception.Error is ArchiveError.NotFound or ArchiveError.Damaged)
            {
                Dispose();
                _excluded.Add(_name);
                if (exception.Error == ArchiveError.Damaged)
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

    private ObjectName? FindNext() =>
        (
            from history in _listed!.Reverse()
            where history.Epoch.Value >= _reached.Epoch
            from piece in history.Pieces
            where
                (history.Epoch.Value > _reached.Epoch || piece.Last > _reached.Last)
                && piece.Time >= since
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

        _reached = (run.Epoch.Value, index);
        return true;
    }
}
