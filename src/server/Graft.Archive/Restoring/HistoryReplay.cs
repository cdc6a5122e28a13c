using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Archive;

/// <summary>
/// Continues the replay of an undo past its write, to observe the entries up to the current database.
/// </summary>
/// <param name="replay">A replay that has applied the write, and that reports to <paramref name="history"/>.</param>
/// <param name="history">The evidence for the undo.</param>
/// <param name="epoch">The epoch of the current database.</param>
/// <param name="time">The clock.</param>
internal sealed class HistoryReplay(GroupReplay replay, WriteHistory history, Epoch epoch, TimeProvider time)
{
    /// <summary>The number of recent log entries in which callers look for the last write.</summary>
    internal const int RecentEntries = 20;

    // A leader uploads its log about once per second.
    private const int PollsMax = 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private bool _hasFailed;

    /// <summary>Returns why the write isn't in the current database's history, or null. Call this first.</summary>
    /// <param name="read">Runs any query on the current database.</param>
    internal async Task<string?> FindExclusionAsync(Func<ReadConsistency, Task> read)
    {
        LogIndex entry = replay.Applied.Index;
        if (replay.Epoch == epoch)
        {
            return null;
        }

        if (replay.Epoch.Number >= epoch.Number || replay.EntriesOf(epoch)?.Contains(entry) == true)
        {
            return $"entry {entry.Value} belongs to epoch {replay.Epoch}, but the cluster is in epoch {epoch}";
        }

        try
        {
            // The state records the indexes that each recovery lost, and refuses a read that depends on one.
            await read(ReadConsistency.AtLeast(entry));
            return null;
        }
        catch (ReadFailedException lost) when (lost.Reason == RejectReason.Superseded)
        {
            return $"a recovery from quorum loss discarded entry {entry.Value}, so there is nothing to undo";
        }
    }

    /// <summary>Replays as much as the archive allows, and sets <see cref="WriteHistory.IsCurrent"/>.</summary>
    /// <param name="lastWrite">An entry after which the copy of the current database contains no write.</param>
    /// <param name="waits">Whether to wait a few seconds for entries that aren't archived yet.</param>
    /// <param name="cancellation">Cancels the replay.</param>
    /// <returns>Whether the entry was reached.</returns>
    internal async Task<bool> CatchUpAsync(LogIndex lastWrite, bool waits, CancellationToken cancellation)
    {
        try
        {
            for (
                int poll = 0;
                !_hasFailed && replay.Applied.Index < lastWrite && poll <= (waits ? PollsMax : 0);
                poll++
            )
            {
                if (poll > 0)
                {
                    await Task.Delay(PollInterval, time, cancellation);
                }

                await replay.AdvanceAsync(epoch, lastWrite, cancellation);
            }
        }
        catch (Exception exception)
            when (exception
                    is ArchiveException
                        or RestorePointUnavailableException
                        or LibraryMismatchException
                        or ApplyHaltedException
                        or InvalidDataException
            )
        {
            // The undo needs only the write itself. Its plan reports that evidence is missing.
            _hasFailed = true;
        }

        return history.IsCurrent = !_hasFailed && replay.Applied.Index >= lastWrite;
    }
}
