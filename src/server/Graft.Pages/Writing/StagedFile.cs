using Graft.Storage;

namespace Graft.Pages;

/// <summary>A new base file that is being written, and is not yet part of the store. Not thread-safe.</summary>
/// <remarks>
/// Pages go straight to the file, without the journal. Consecutive pages are written with one call. A failure makes
/// only this file unusable, and a crash leaves a file that the next open deletes.
/// </remarks>
internal sealed class StagedFile : IPageFile, IDisposable
{
    private const int RunBytes = 256 << 10;
    private const long WritebackBytes = 4 << 20;

    private readonly StoreDirectory _directory;
    private readonly StoreHealth _health;
    private readonly Generation _generation;

    // The consecutive pages that have not been written to the file yet.
    private readonly byte[] _run;
    private uint _runStart;
    private int _runPages;

    // The page that Modify returned last, which _checksum doesn't include; zero if there is none.
    private uint _unhashed;
    private ulong _checksum;
    private long _writebackOffset;
    private DiskException? _failure;
    private bool _isReleased;

    internal StagedFile(StoreDirectory directory, StoreHealth health, Generation generation, bool isShared)
    {
        // Any number of stores may be waiting for the rest of a file.
        _run = new byte[isShared ? PageArguments.PageSizeMax : RunBytes];
        (_directory, _health, _generation) = (directory, health, generation);
        try
        {
            generation.CreateFiles(directory);
        }
        catch (DiskException failure)
        {
            Dispose();
            throw Fail(failure);
        }
    }

    public int PageSize => _generation.PageSize;

    public uint PageCount { get; private set; }

    public ulong Checksum
    {
        get
        {
            HashModified();
            return _checksum;
        }
    }

    /// <summary>Deletes the file, unless the store has taken it.</summary>
    public void Dispose()
    {
        if (_isReleased)
        {
            return;
        }

        _isReleased = true;
        _generation.Dispose();
        try
        {
            // After the store is closed, the names may belong to its successor.
            if (_health.IsUsable)
            {
                _generation.DeleteFiles(_directory);
            }
        }
        catch (DiskException)
        {
            // The next open deletes the files.
        }
    }

    public ulong Read(uint page, Span<byte> destination)
    {
        Prepare();
        PageArguments.CheckPage(this, page, destination.Length);
        if (IsInRun(page))
        {
            InRun(page).CopyTo(destination);
        }
        else
        {
            ReadFromFile(page, destination);
        }

        return _generation.Hashes[page];
    }

    public Span<byte> Modify(uint page)
    {
        Prepare();
        PageArguments.CheckPage(this, page, PageSize);
        if (!IsInRun(page))
        {
            ReadFromFile(page, AddToRun(page));
        }

        _checksum = unchecked(_checksum - _generation.Hashes[page]);
        _unhashed = page;
        return InRun(page);
    }

    public void Write(uint page, ReadOnlySpan<byte> bytes)
    {
        Prepare();
        PageArguments.CheckPage(this, page, bytes.Length);
        bytes.CopyTo(IsInRun(page) ? InRun(page) : AddToRun(page));
        _checksum = unchecked(_checksum - _generation.Hashes[page]);
        AddHash(page, bytes);
    }

    public void SetPageCount(uint count)
    {
        Prepare();
        if (count < PageCount)
        {
            WriteRun();
            Change(() => _generation.Pages.SetLength((long)count * PageSize));
        }

        for (; PageCount > count; PageCount--)
        {
            _checksum = unchecked(_checksum - _generation.Hashes[PageCount]);
        }

        while (PageCount < count)
        {
            AddHash(++PageCount, DirtyPages.Zeros(PageSize));
        }
    }

    /// <summary>Adds whole pages at the end of the file.</summary>
    internal void Append(ReadOnlySpan<byte> pages)
    {
        Prepare();
        for (uint count = PageArguments.CountPages(this, pages.Length); count > 0; count--)
        {
            ReadOnlySpan<byte> bytes = pages[..PageSize];
            bytes.CopyTo(AddToRun(PageCount + 1));
            AddHash(++PageCount, bytes);
            pages = pages[PageSize..];
        }
    }

    /// <summary>Completes the file and its hash file, and hands them over to the store, which fsyncs them.</summary>
    internal Generation Complete()
    {
        Prepare();
        WriteRun();
        Change(() => _generation.Complete(PageCount));
        _isReleased = true;
        return _generation;
    }

    private void Prepare()
    {
        ObjectDisposedException.ThrowIf(_isReleased, this);
        _health.ThrowIfUnusable();
        if (_failure is not null)
        {
            throw Fail(_failure);
        }

        HashModified();
    }

    private void HashModified()
    {
        if (_unhashed != 0)
        {
            AddHash(_unhashed, InRun(_unhashed));
            _unhashed = 0;
        }
    }

    private void AddHash(uint page, ReadOnlySpan<byte> bytes) =>
        _checksum = unchecked(_checksum + (_generation.Hashes[page] = PageHash.Of(page, bytes)));

    private bool IsInRun(uint page) => page >= _runStart && page - _runStart < _runPages;

    private Span<byte> InRun(uint page) => _run.AsSpan((int)(page - _runStart) * PageSize, PageSize);

    private Span<byte> AddToRun(uint page)
    {
        if (page != _runStart + _runPages || _runPages * PageSize == _run.Length)
        {
            WriteRun();
            _runStart = page;
        }

        _runPages++;
        return InRun(page);
    }

    private void WriteRun()
    {
        if (_runPages == 0)
        {
            return;
        }

        long offset = _generation.OffsetOf(_runStart);
        long end = offset + (_runPages * PageSize);
        try
        {
            _directory.Write(_generation.Pages, _run.AsSpan(0, _runPages * PageSize), offset);
            if (end - _writebackOffset >= WritebackBytes)
            {
                _generation.Pages.BeginFlush(_writebackOffset, end - _writebackOffset);
                _writebackOffset = end;
            }
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }

        _runPages = 0;
    }

    private void ReadFromFile(uint page, Span<byte> destination)
    {
        try
        {
            // The file is extended only when it is completed, so pages of zeros may lie beyond its end.
            destination[_generation.Pages.ReadAll(destination, _generation.OffsetOf(page))..].Clear();
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }

        if (PageHash.Of(page, destination) != _generation.Hashes[page])
        {
            string path = _directory.PathOf(StoreNames.Base(_generation.Number));
            throw Fail(new DiskException(DiskError.Failed, "read", path, $"page {page} does not match its hash"));
        }
    }

    private void Change(Action change)
    {
        try
        {
            _directory.Retry(change);
        }
        catch (DiskException failure)
        {
            throw Fail(failure);
        }
    }

    private PageStoreException Fail(DiskException failure)
    {
        _failure = failure;
        return new($"The page store could not write a new database file: {failure.Message}", false, failure);
    }
}
