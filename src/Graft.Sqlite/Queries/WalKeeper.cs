namespace Graft.Sqlite;

/// <summary>Keeps the WAL small (docs/internals/sqlite.md, J3 and Q4). On the writer's thread, but for <see cref="Count"/>.</summary>
/// <remarks>
/// SQLite begins it anew only behind a moment in which all of it was in the database and nobody read it. Where queries follow each other closely, there's none.
/// So they are held for one, which costs those that come then a wait, and only those an error that take long.
/// </remarks>
/// <param name="bytesMax">From here on it's moved into the database behind each commit.</param>
/// <param name="checkpoint">Moves what can be moved into the database, and says whether that was all.</param>
/// <param name="time">Times how long queries are held.</param>
internal sealed class WalKeeper(long bytesMax, Func<bool> checkpoint, TimeProvider time)
{
    private const int HoldFactor = 4;
    private const int DigestFactor = 64;

    // Longer than the grace of who reads already. Without a commit in between nobody would let the others in.
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(2);

    private readonly List<(Reader Reader, bool GivesWay)> _apart = [];
    private long _heldAt;

    /// <summary>Takes note of a reader that is no query's: of a snapshot, a backup or a digest. Any thread.</summary>
    /// <param name="reader">It reads already.</param>
    /// <param name="givesWay">It's ended when it holds back the WAL for too long; the others end by themselves.</param>
    /// <returns>The same.</returns>
    internal Reader Count(Reader reader, bool givesWay = false)
    {
        lock (_apart)
        {
            _apart.RemoveAll(static each => !each.Reader.IsReading);
            _apart.Add((reader, givesWay));
        }

        return reader;
    }

    /// <summary>Another file is in force. The readers of the old one don't hold back its WAL.</summary>
    internal void Forget()
    {
        lock (_apart)
        {
            _apart.Clear();
        }
    }

    /// <summary>Looks after it behind a commit.</summary>
    /// <param name="bytes">How much is in it.</param>
    /// <param name="readers">Who may be in the way.</param>
    internal void Keep(long bytes, ReaderPool readers)
    {
        if (bytes < bytesMax || checkpoint())
        {
            if (_heldAt > 0)
            {
                _heldAt = 0;
                readers.Release();
            }
        }
        else if (bytes - _heldAt >= HoldFactor * bytesMax && !IsHeldBackByOthers(bytes))
        {
            _heldAt = bytes;
            _ = HoldAsync(readers);
        }
    }

    // To end queries helps nothing then.
    private bool IsHeldBackByOthers(long bytes)
    {
        lock (_apart)
        {
            _apart.RemoveAll(static each => !each.Reader.IsReading);
            foreach ((Reader reader, bool givesWay) in _apart)
            {
                if (givesWay && bytes >= DigestFactor * bytesMax)
                {
                    reader.Hooks.Leave();
                }
            }

            return _apart.Count > 0;
        }
    }

    private async Task HoldAsync(ReaderPool readers)
    {
        readers.Hold();
        await Task.Delay(HoldMax, time);
        readers.Release();
    }
}
