using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Presents pages as a SQLite database file, and records why an access failed. Use from one thread at a time.
/// </summary>
/// <remarks>
/// At the start of each transaction, SQLite discards its page cache if the header's change counter differs
/// (<c>sqlite3PagerSharedLock</c> in pager.c). The stored counter is constant, so the view shows a counter of its own,
/// which it increments for each new version. Discarding the cache also changes <c>PRAGMA data_version</c>, which makes
/// FTS5 reload its cached index structure.
/// </remarks>
internal sealed class DatabaseView : IManagedFile
{
    private const int PageSize = FixedSettings.PageSize;
    private const int InputOutputWrite = ResultCode.InputOutput | (3 << 8);

    // Page 1 with the view's change counter. Each transaction reads the counter, which must not cost a disk read.
    private readonly byte[] _firstPage = new byte[PageSize];
    private readonly ReadAhead _readAhead = new();
    private bool _hasFirstPage;
    private IPageSource? _source;
    private IPageFile? _file;
    private long? _version;
    private uint _changeCounter;
    private int _locks;
    private bool _wasFull;

    public long Length { get; private set; }

    /// <summary>
    /// The first exception of a read or write, other than for lack of space. SQLite saw an I/O error.
    /// </summary>
    internal Exception? Failure { get; private set; }

    /// <summary>Whether a write has failed for lack of space, and there is no <see cref="Failure"/>.</summary>
    internal bool IsOutOfSpace => _wasFull && Failure is null;

    /// <summary>Called before each read. The read fails if the result is true.</summary>
    internal Func<bool>? IsLost { get; init; }

    /// <summary>Shows a version of the database.</summary>
    /// <param name="source">The pages.</param>
    /// <param name="file">The same pages if they can be changed; otherwise null.</param>
    /// <param name="version">Identifies the contents. SQLite keeps its cache if this equals the previous value.</param>
    /// <exception cref="InvalidOperationException">A connection is in a transaction.</exception>
    internal void Show(IPageSource source, IPageFile? file, long version)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(source.PageSize, PageSize, nameof(source));
        if (_locks > 0)
        {
            throw new InvalidOperationException("The version of a database can't change during a transaction.");
        }

        if (version != _version)
        {
            (_version, _changeCounter, _hasFirstPage) = (version, unchecked(_changeCounter + 1), false);
        }

        _readAhead.Reset();
        (_source, _file, Length) = (source, file, (long)source.PageCount * PageSize);
    }

    /// <summary>Stops using the pages. All reads and writes fail until the next <see cref="Show"/>.</summary>
    internal void Hide() => (_source, _file) = (null, null);

    /// <summary>Records that a write to any file of the connection has failed for lack of space.</summary>
    internal void RecordOutOfSpace() => _wasFull = true;

    public void OnLockChanged(bool isLocked) => _locks += isLocked ? 1 : -1;

    public int Read(Span<byte> bytes, long offset)
    {
        try
        {
            if (_source is not { } source || IsLost?.Invoke() == true)
            {
                throw new InvalidOperationException("This version of the database is no longer available.");
            }

            if (offset >= Length)
            {
                bytes.Clear();
                return ResultCode.InputOutputShortRead;
            }

            ReadWithinPage(source, (uint)(offset / PageSize) + 1, (int)(offset % PageSize), bytes);
            return ResultCode.Ok;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return Record(exception, ResultCode.InputOutputRead);
        }
    }

    public int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        if (_file is not { } file)
        {
            return ResultCode.ReadOnly;
        }

        try
        {
            if (bytes.Length != PageSize || offset % PageSize != 0)
            {
                throw new InvalidDataException($"SQLite wrote {bytes.Length} bytes at offset {offset}, not one page.");
            }

            WritePage(file, (uint)(offset / PageSize) + 1, bytes);
            return ResultCode.Ok;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return Record(exception, InputOutputWrite);
        }
    }

    public int Truncate(long length)
    {
        if (_file is not { } file)
        {
            return ResultCode.ReadOnly;
        }

        try
        {
            Resize(file, (uint)(length / PageSize));
            return ResultCode.Ok;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return Record(exception, InputOutputWrite);
        }
    }

    private void ReadWithinPage(IPageSource source, uint page, int start, Span<byte> bytes)
    {
        if (page == 1)
        {
            if (!_hasFirstPage)
            {
                source.Read(1, _firstPage);
                DatabaseHeader.SetChangeCounter(_firstPage, _changeCounter);
                _hasFirstPage = true;
            }

            _firstPage.AsSpan(start, bytes.Length).CopyTo(bytes);
        }
        else if (start == 0 && bytes.Length == PageSize)
        {
            ReadPage(source, page, bytes);
        }
        else
        {
            // SQLite may read part of an overflow page, bypassing its cache (accessPayload in btree.c).
            Span<byte> whole = stackalloc byte[PageSize];
            ReadPage(source, page, whole);
            whole.Slice(start, bytes.Length).CopyTo(bytes);
        }
    }

    // Only a committed version is immutable, and can therefore be buffered.
    private void ReadPage(IPageSource source, uint page, Span<byte> bytes)
    {
        if (source is FileVersion committed)
        {
            _readAhead.Read(committed, page, bytes);
        }
        else
        {
            source.Read(page, bytes);
        }
    }

    private void WritePage(IPageFile file, uint page, ReadOnlySpan<byte> bytes)
    {
        if (page == 1)
        {
            // With a constant counter, page 1 is in a delta only if something else on that page has changed.
            DatabaseHeader.Check(bytes);
            _hasFirstPage = false;
            bytes.CopyTo(_firstPage);
            DatabaseHeader.SetChangeCounter(_firstPage, DatabaseHeader.StoredChangeCounter);
            bytes = _firstPage;
        }

        // The pages that SQLite skips, such as the lock-byte page, become zeros.
        if (page > file.PageCount)
        {
            Resize(file, page);
        }

        file.Write(page, bytes);
    }

    private void Resize(IPageFile file, uint pageCount)
    {
        file.SetPageCount(pageCount);
        Length = (long)pageCount * PageSize;
        _hasFirstPage &= pageCount > 0;
    }

    private int Record(Exception exception, int code)
    {
        if (exception is ScratchFullException)
        {
            _wasFull = true;
            return ResultCode.Full;
        }

        Failure ??= exception;
        return code;
    }
}
