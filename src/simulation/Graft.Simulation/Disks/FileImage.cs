namespace Graft.Simulation.Disks;

/// <summary>A file's content, stored in copy-on-write pages that clones share.</summary>
/// <remarks>
/// Sharing makes forks, crashes and retaining old content cheap, because each copies only the page table. Missing pages
/// read as zeros, so preallocated space is also free. Bytes can lie past <see cref="Length"/> if a crash kept a write
/// but not the write's length change. <see cref="CutToLength"/> removes them.
/// </remarks>
internal sealed class FileImage
{
    private const int PageBytes = 4096;

    private byte[]?[] _pages = [];
    private bool[] _isOwned = [];

    internal long Length { get; private set; }

    /// <summary>The ranges that were written, and so occupy space. The rest of the file is a hole.</summary>
    internal RangeSet Written { get; private init; } = new();

    internal FileImage Clone()
    {
        Array.Clear(_isOwned);
        return new FileImage
        {
            _pages = (byte[]?[])_pages.Clone(),
            _isOwned = new bool[_pages.Length],
            Length = Length,
            Written = Written.Clone(),
        };
    }

    /// <summary>Copies bytes from any position. Unwritten ranges read as zeros.</summary>
    internal void CopyTo(Span<byte> buffer, long offset)
    {
        while (buffer.Length > 0)
        {
            (long page, long within) = Math.DivRem(offset, PageBytes);
            int count = (int)Math.Min(buffer.Length, PageBytes - within);
            if (page < _pages.Length && _pages[page] is { } bytes)
            {
                bytes.AsSpan((int)within, count).CopyTo(buffer);
            }
            else
            {
                buffer[..count].Clear();
            }

            buffer = buffer[count..];
            offset += count;
        }
    }

    /// <summary>Writes bytes without changing the length.</summary>
    internal void Put(ReadOnlySpan<byte> data, long offset)
    {
        Written.Add(offset, offset + data.Length);
        while (data.Length > 0)
        {
            (long page, long within) = Math.DivRem(offset, PageBytes);
            int count = (int)Math.Min(data.Length, PageBytes - within);

            // Don't allocate pages for zeros, because log segments are zero-filled by the megabyte.
            if ((page < _pages.Length && _pages[page] is not null) || data[..count].ContainsAnyExcept((byte)0))
            {
                data[..count].CopyTo(Own((int)page).AsSpan((int)within));
            }

            data = data[count..];
            offset += count;
        }
    }

    /// <summary>
    /// Sets the length. Shrinking discards the bytes past the new end, so that they read as zeros if the file grows
    /// again.
    /// </summary>
    internal void SetLength(long length)
    {
        if (length < Length)
        {
            ClearFrom(length);
        }

        Length = length;
    }

    internal void CutToLength() => ClearFrom(Length);

    private void ClearFrom(long position)
    {
        Written.Remove(position, long.MaxValue);
        (long page, long within) = Math.DivRem(position, PageBytes);
        if (within > 0)
        {
            if (page < _pages.Length && _pages[page] is not null)
            {
                Own((int)page).AsSpan((int)within).Clear();
            }

            page++;
        }

        for (long i = page; i < _pages.Length; i++)
        {
            _pages[i] = null;
            _isOwned[i] = false;
        }
    }

    private byte[] Own(int page)
    {
        if (page >= _pages.Length)
        {
            int capacity = Math.Max(page + 1, _pages.Length * 2);
            Array.Resize(ref _pages, capacity);
            Array.Resize(ref _isOwned, capacity);
        }

        if (!_isOwned[page])
        {
            _pages[page] = _pages[page] is { } shared ? shared.AsSpan().ToArray() : new byte[PageBytes];
            _isOwned[page] = true;
        }

        return _pages[page]!;
    }
}
