namespace Graft.Sqlite;

/// <summary>
/// Keeps the WAL small by checkpointing (docs/internals/statement-replication.md, J3 and Q4). Use on the writer
/// thread, except for <see cref="Register"/>.
/// </summary>
/// <remarks>
/// SQLite resets the WAL only after a moment when the WAL is fully checkpointed and has no readers. With overlapping
/// queries that moment never comes. So queries are paused to create one: new queries wait, and only long-running ones
/// fail.
/// </remarks>
/// <param name="bytesMax">The WAL size from which a checkpoint follows every commit.</param>
/// <param name="checkpoint">
/// Checkpoints as much as possible, and returns whether the whole WAL was checkpointed.
/// </param>
/// <param name="time">Times how long queries are paused.</param>
internal sealed class WalCheckpointer(long bytesMax, Func<bool> checkpoint, TimeProvider time)
{
    private const int HoldFactor = 4;
    private const int DigestFactor = 64;

    // Longer than the grace period of running queries. Without this timeout, only the next commit would resume queries.
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(2);

    private readonly List<(Reader Reader, bool GivesWay)> _otherReaders = [];
    private long _heldAt;

    /// <summary>
    /// Registers a reader that belongs to a snapshot, backup or digest rather than a query. Thread-safe.
    /// </summary>
    /// <param name="reader">A reader that already holds its snapshot.</param>
    /// <param name="givesWay">
    /// Whether to abort the reader if it pins the WAL for too long. Otherwise the reader runs to completion.
    /// </param>
    /// <returns>The same reader.</returns>
    internal Reader Register(Reader reader, bool givesWay = false)
    {
        lock (_otherReaders)
        {
            _otherReaders.RemoveAll(static each => !each.Reader.IsReading);
            _otherReaders.Add((reader, givesWay));
        }

        return reader;
    }

    /// <summary>Called when another file becomes current. Readers of the old file do not pin the new WAL.</summary>
    internal void Forget()
    {
        lock (_otherReaders)
        {
            _otherReaders.Clear();
        }
    }

    /// <summary>Checkpoints or pauses queries as needed. Called after each commit.</summary>
    /// <param name="bytes">The size of the WAL.</param>
    /// <param name="readers">The readers that may be blocking the checkpoint.</param>
    internal void AfterCommit(long bytes, ReaderPool readers)
    {
        if (bytes < bytesMax || checkpoint())
        {
            if (_heldAt > 0)
            {
                _heldAt = 0;
                readers.Release();
            }
        }
        else if (bytes - _heldAt >= HoldFactor * bytesMax && !IsPinnedByOtherReaders(bytes))
        {
            _heldAt = bytes;
            _ = HoldAsync(readers);
        }
    }

    // If a snapshot, backup or digest pins the WAL, stopping queries does not help.
    private bool IsPinnedByOtherReaders(long bytes)
    {
        lock (_otherReaders)
        {
            _otherReaders.RemoveAll(static each => !each.Reader.IsReading);
            foreach ((Reader reader, bool givesWay) in _otherReaders)
            {
                if (givesWay && bytes >= DigestFactor * bytesMax)
                {
                    reader.Hooks.Abort();
                }
            }

            return _otherReaders.Count > 0;
        }
    }

    private async Task HoldAsync(ReaderPool readers)
    {
        readers.Hold();
        await Task.Delay(HoldMax, time);
        readers.Release();
    }
}
