namespace Graft.Storage;

/// <summary>
/// The contents of one <see cref="MemoryDisk"/> file, stored in pages. Pages that only ever contained zeros are not
/// allocated.
/// </summary>
/// <remarks>
/// Invariant: all bytes at or past <see cref="Length"/> are zero, so extending the file exposes zeros.
/// </remarks>
internal sealed class MemoryContent
{
    private const int PageBytes = 4096;

    private readonly Lock _lock = new();
    private readonly List<byte[]?> _pages = [];
    private long _length;

    public long Length
    {
        get
        {
            lock (_lock)
            {
                return _length;
            }
        }
    }

    public int Read(Span<byte> buffer, long offset)
    {
        lock (_lock)
        {
            int count = (int)Math.Clamp(_length - offset, 0, buffer.Length);
            for (int done = 0; done < count; )
            {
                (int page, int within) = Locate(offset + done);
                int part = Math.Min(count - done, PageBytes - within);
                Span<byte> target = buffer.Slice(done, part);
                if (page < _pages.Count && _pages[page] is { } bytes)
                {
                    bytes.AsSpan(within, part).CopyTo(target);
                }
                else
                {
                    target.Clear();
                }

                done += part;
            }

            return count;
        }
    }

    public void Write(ReadOnlySpan<byte> data, long offset)
    {
        lock (_lock)
        {
            for (int done = 0; done < data.Length; )
            {
                (int page, int within) = Locate(offset + done);
                int part = Math.Min(data.Length - done, PageBytes - within);
                while (_pages.Count <= page)
                {
                    _pages.Add(null);
                }

                // The log preallocates its files by writing zeros, which need no page.
                ReadOnlySpan<byte> source = data.Slice(done, part);
                if (_pages[page] is not null || source.ContainsAnyExcept((byte)0))
                {
                    byte[] bytes = _pages[page] ??= new byte[PageBytes];
                    source.CopyTo(bytes.AsSpan(within));
                }

                done += part;
            }

            // As with a real file, an empty write doesn't extend it.
            _length = data.Length == 0 ? _length : Math.Max(_length, offset + data.Length);
        }
    }

    public void SetLength(long length)
    {
        lock (_lock)
        {
            if (length < _length)
            {
                (int page, int within) = Locate(length);
                if (page < _pages.Count)
                {
                    _pages[page]?.AsSpan(within).Clear();
                    _pages.RemoveRange(page + 1, _pages.Count - page - 1);
                }
            }

            _length = length;
        }
    }

    private static (int Page, int Within) Locate(long offset) => ((int)(offset / PageBytes), (int)(offset % PageBytes));
}
