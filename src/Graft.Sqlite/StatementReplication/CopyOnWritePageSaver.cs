#pragma warning disable CA1031 // A failure to save a page must affect only the forks, never the writer.

namespace Graft.Sqlite;

/// <summary>Saves the pages that forks need before the writer overwrites them (copy-on-write).</summary>
/// <remarks>
/// <para>
/// The writer overwrites pages in two cases: a checkpoint writes to the database file, or the WAL is reset. A page is
/// saved only if a fork would otherwise lose it, that is, if the page changed during the fork's lifetime.
/// </para>
/// <para>
/// A page is saved under a lock before it is overwritten. A fork first reads the file without the lock, and then checks
/// for a saved page.
/// </para>
/// </remarks>
/// <param name="writer">The writer's VFS.</param>
/// <param name="makeBytes">Creates the storage for saved pages.</param>
internal sealed unsafe class CopyOnWritePageSaver(SqliteVfs writer, Func<ScratchBytes> makeBytes) : IFileChanges
{
    private const int PageBytes = FixedSettings.PageSize;

    private readonly Lock _gate = new();
    private readonly SavedPages _saved = new(makeBytes);
    private readonly byte[] _page = new byte[PageBytes];

    // The forks that can still read, oldest first.
    private readonly List<Fork> _forks = [];
    private WriterIndex? _index;
    private FileHeader* _main;
    private FileHeader* _wal;

    // The last frame written since the WAL was reset, whether committed or not.
    private uint _lastFrame;

    // The smallest page count that the database file was truncated to since the WAL was reset. The file may have grown
    // again, filled with zeros.
    private long _fewestPages = long.MaxValue;
    private long _time;

    /// <summary>The size of the saved pages in bytes. Thread-safe.</summary>
    internal long SavedBytes => _saved.Bytes;

    /// <summary>Starts a fork at the last commit. Call in a job of the writer.</summary>
    /// <exception cref="SqliteException">The database is not open for writing.</exception>
    internal void Add(Fork fork)
    {
        lock (_gate)
        {
            if (_forks.Count == 0)
            {
                _main = writer.MainFile;
                _wal = writer.WalFile;
                _lastFrame = 0;
                _fewestPages = long.MaxValue;
                _index = new WriterIndex(_main);
            }

            if (_main == null || _wal == null)
            {
                throw new SqliteException(
                    ResultCode.CannotOpen,
                    "Can't create a fork: the database isn't open for writing."
                );
            }

            fork.Begin(_index!, LengthOfDatabase(), ++_time);
            _lastFrame = Math.Max(_lastFrame, fork.Frames);
            _forks.Add(fork);
            writer.Subscribe(this);
        }
    }

    /// <summary>Stops retaining pages for a fork's snapshot. Thread-safe.</summary>
    internal void Remove(Fork fork)
    {
        IDisposable? oldStorage = null;
        lock (_gate)
        {
            Drop(fork);
            if (_forks.Count == 0)
            {
                writer.Unsubscribe(this);
                oldStorage = _saved.IsEmpty ? null : _saved.Clear();
            }
        }

        oldStorage?.Dispose();
    }

    /// <summary>Marks all forks as lost, so that their reads fail, and discards the saved pages. Thread-safe.</summary>
    internal void LoseAll()
    {
        lock (_gate)
        {
            while (_forks.Count > 0)
            {
                Lose(_forks[^1]);
            }

            writer.Unsubscribe(this);
            _saved.Clear().Dispose();
        }
    }

    /// <summary>
    /// Finds the version of a page that was in the database file at a logical time (see <see cref="Fork.Time"/>).
    /// Thread-safe.
    /// </summary>
    /// <returns>The slot of the saved version; negative if that version is still in the file.</returns>
    internal long Find(uint page, long time)
    {
        lock (_gate)
        {
            return _saved.Find(page, time);
        }
    }

    /// <summary>
    /// Returns the retained frames of a fork's WAL; null if that WAL has not been reset. Thread-safe.
    /// </summary>
    internal RetainedWalFrames? RemainsOf(Fork fork)
    {
        lock (_gate)
        {
            return fork.Remains;
        }
    }

    /// <inheritdoc cref="SavedPages.Read"/>
    internal int Read(Span<byte> bytes, long slot, int start) => _saved.Read(bytes, slot, start);

    /// <inheritdoc/>
    public void BeforeWrite(FileHeader* file, long offset, int count)
    {
        if (file == _wal && offset > 0)
        {
            _lastFrame = Math.Max(_lastFrame, Fork.FrameAt(offset + count - 1));
        }
        else if (file == _wal)
        {
            // A write to the WAL's header means that the WAL is being reset (walFrames).
            Keep(isWal: true, 0, 0);
        }
        else if (file == _main)
        {
            Keep(isWal: false, offset, offset + count);
        }
    }

    /// <inheritdoc/>
    public void BeforeTruncate(FileHeader* file, long size)
    {
        if (file == _main)
        {
            _fewestPages = Math.Min(_fewestPages, size / PageBytes);
            Keep(isWal: false, size, long.MaxValue);
        }
        else if (file == _wal && Fork.FrameAt(size) <= _lastFrame)
        {
            Keep(isWal: true, 0, 0);
        }
    }

    /// <inheritdoc/>
    public bool ReleaseSpace()
    {
        // This unsubscribes from file changes, so the method is called only once.
        LoseAll();
        return true;
    }

    /// <inheritdoc/>
    public void BeforeClose(FileHeader* file)
    {
        if (file == _main || file == _wal)
        {
            LoseAll();
        }
    }

    private void Keep(bool isWal, long from, long to)
    {
        lock (_gate)
        {
            try
            {
                if (isWal)
                {
                    OnWalReset();
                }
                else
                {
                    SavePages(from, to == long.MaxValue ? LengthOfDatabase() : to);
                }
            }
            catch (Exception)
            {
                LoseAll();
            }
        }
    }

    private void SavePages(long from, long to)
    {
        for (long at = from; at < to && _forks.Count > 0; at += PageBytes)
        {
            uint page = (uint)(at / PageBytes) + 1;
            long until = NeededUntil(page);

            // No fork reads past the old end of the file.
            if (until > 0 && ReadFile(_main, at) && KeepPage() is >= 0 and long slot)
            {
                _saved.Add(page, until, slot);
            }
        }
    }

    // Returns the logical time of the newest fork that reads the page's current version in the file; 0 if none does.
    private long NeededUntil(uint page)
    {
        long saved = _saved.NewestOf(page);
        long until = 0;
        uint? first = null;
        foreach (Fork fork in _forks)
        {
            long time = fork.Remains?.Time ?? fork.Time;
            if (time > Math.Max(saved, until))
            {
                // A fork reads the page from the WAL if one of the fork's frames contains the page.
                bool readsWal =
                    fork.Frames > 0 && (first ??= _index!.FirstFrameOf(page, _lastFrame)) > 0 && first <= fork.Frames;
                until = readsWal ? until : time;
            }
        }

        return until;
    }

    private void OnWalReset()
    {
        uint[] ends = [.. _forks.Select(static fork => fork.Frames).Where(static frames => frames > 0).Distinct()];
        if (ends.Length > 0)
        {
            var remains = new RetainedWalFrames(++_time);
            long pages = Math.Min(_fewestPages, LengthOfDatabase() / PageBytes);
            foreach (uint frame in RetainedWalFrames.FramesToKeep(_index!, _lastFrame, ends, pages))
            {
                if (ReadFile(_wal, Fork.OffsetOf(frame)) && KeepPage() is >= 0 and long slot)
                {
                    remains.Add(frame, slot);
                }
            }

            foreach (Fork fork in _forks.Where(static fork => fork.Frames > 0))
            {
                fork.OnWalReset(remains);
                remains.Users++;
            }
        }

        _lastFrame = 0;
        _fewestPages = long.MaxValue;
    }

    private long KeepPage()
    {
        if (_saved.IsSweepDue)
        {
            Sweep();
        }

        long slot;
        while ((slot = _saved.Keep(_page)) < 0 && _forks.Count > 0)
        {
            // The oldest fork needs the most pages.
            Lose(_forks[0]);
            Sweep();
        }

        return slot;
    }

    private void Sweep()
    {
        long[] times = [.. _forks.SelectMany(static fork => new[] { fork.Time, fork.Remains?.Time ?? fork.Time })];
        Array.Sort(times);
        _saved.Sweep(times);
    }

    private void Lose(Fork fork)
    {
        fork.Lose();
        Drop(fork);
    }

    private void Drop(Fork fork)
    {
        if (_forks.Remove(fork) && fork.Remains is { } remains && --remains.Users == 0)
        {
            foreach (long slot in remains.Slots)
            {
                _saved.Free(slot);
            }
        }
    }

    private long LengthOfDatabase()
    {
        long length;
        FileHeader* file = SqliteVfs.Under(_main);
        int code = file->Methods->Size(file, &length);
        return code == ResultCode.Ok
            ? length
            : throw new SqliteException(code, "Failed to get the size of the database file.");
    }

    // Reads a page into _page. Returns false on a short read.
    private bool ReadFile(FileHeader* file, long offset)
    {
        file = SqliteVfs.Under(file);
        fixed (byte* page = _page)
        {
            int code = file->Methods->Read(file, page, PageBytes, offset);
            return code is ResultCode.Ok or ResultCode.InputOutputShortRead
                ? code == ResultCode.Ok
                : throw new SqliteException(code, "Failed to read a page from the database file or the WAL.");
        }
    }
}
