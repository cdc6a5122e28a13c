using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Reads several pages at once while a query scans a large table. Use from one thread at a time.</summary>
/// <remarks>
/// This saves a system call per page. It also bypasses the store's cache, from which such a scan would evict every page
/// without ever getting a hit.
/// </remarks>
internal sealed class ReadAhead
{
    private const int PageSize = FixedSettings.PageSize;
    private const int BufferPages = 16;

    // The default size of the store's cache. A shorter scan may be served from the cache.
    private const int ScanPagesMin = 4096;

    // The pages of indexes lie between those of a table, so a scan skips a few.
    private const int StrideMax = 3;

    private byte[]? _buffer;
    private uint _first;
    private uint _count;
    private uint _previous;
    private long _scanned;
    private long _run;

    /// <summary>Forgets the buffered pages and the access pattern. Call before reading another version.</summary>
    internal void Reset() => (_count, _previous, _scanned, _run) = (0, 0, 0, 0);

    /// <summary>Reads one whole page.</summary>
    internal void Read(FileVersion file, uint page, Span<byte> destination)
    {
        bool isSequential = page > _previous && page - _previous <= StrideMax;
        (_previous, _run, _scanned) = (page, isSequential ? _run + 1 : 0, _scanned + (isSequential ? 1 : 0));
        if (page < _first || page - _first >= _count)
        {
            if (_scanned < ScanPagesMin || _run < BufferPages)
            {
                file.Read(page, destination);
                return;
            }

            // The buffer is invalid if the read fails.
            uint count = Math.Min(BufferPages, file.PageCount - page + 1);
            (_first, _count) = (page, 0);
            _buffer ??= new byte[BufferPages * PageSize];
            file.ReadMany(page, _buffer.AsSpan(0, (int)count * PageSize));
            _count = count;
        }

        _buffer.AsSpan((int)(page - _first) * PageSize, PageSize).CopyTo(destination);
    }
}
