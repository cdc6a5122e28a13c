using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>A pinned store file, with the pages of later commands on top. Thread-safe.</summary>
/// <remarks>If the store has failed, reads throw <see cref="IOException"/>, like those of any other file.</remarks>
internal sealed class StoredPages : IPageSource
{
    private readonly FileVersion _file;
    private readonly Dictionary<uint, ReadOnlyMemory<byte>> _newer = [];

    /// <param name="storeFile">The file's ID.</param>
    /// <param name="file">The file as of the store's last commit.</param>
    /// <param name="pageCount">A database's current number of pages, which is at least the file's.</param>
    /// <param name="last">The last command since that commit, or null.</param>
    internal StoredPages(int storeFile, FileVersion file, uint? pageCount, DeferredCommit? last)
    {
        _file = file;
        for (DeferredCommit? commit = last; commit is not null; commit = commit.Earlier)
        {
            for (int at = commit.StoreFile == storeFile ? commit.Numbers.Length - 1 : -1; at >= 0; at--)
            {
                _newer.TryAdd(commit.Numbers[at], commit.Pages.AsMemory(at * PageSize, PageSize));
            }
        }

        PageCount = pageCount ?? _newer.Keys.Append(file.PageCount).Max();
    }

    public int PageSize => _file.PageSize;

    public uint PageCount { get; }

    public ulong Checksum
    {
        get
        {
            byte[] buffer = new byte[PageSize];
            ulong sum = _file.Checksum;
            foreach (uint page in _newer.Keys.Where(page => page <= _file.PageCount))
            {
                sum = unchecked(sum - ReadStored(page, buffer) + Read(page, buffer));
            }

            for (uint page = _file.PageCount + 1; page <= PageCount; page++)
            {
                sum = unchecked(sum + Read(page, buffer));
            }

            return sum;
        }
    }

    public ulong Read(uint page, Span<byte> destination)
    {
        if (page <= _file.PageCount && !_newer.ContainsKey(page))
        {
            return ReadStored(page, destination);
        }

        PageArguments.CheckPage(this, page, destination.Length);
        destination.Clear();
        _newer.GetValueOrDefault(page).Span.CopyTo(destination);
        return PageHash.Of(page, destination);
    }

    /// <inheritdoc cref="FileVersion.ReadMany"/>
    internal void ReadMany(uint first, Span<byte> destination)
    {
        int stored = (int)Math.Clamp((_file.PageCount - (first - 1L)) * PageSize, 0, destination.Length);
        try
        {
            if (stored > 0)
            {
                _file.ReadMany(first, destination[..stored]);
            }
        }
        catch (PageStoreException failure)
        {
            throw new IOException(failure.Message, failure);
        }

        destination[stored..].Clear();
        for (int offset = 0; offset < destination.Length && _newer.Count > 0; offset += PageSize)
        {
            _newer.GetValueOrDefault(first + (uint)(offset / PageSize)).Span.CopyTo(destination[offset..]);
        }
    }

    private ulong ReadStored(uint page, Span<byte> destination)
    {
        try
        {
            return _file.Read(page, destination);
        }
        catch (PageStoreException failure)
        {
            throw new IOException(failure.Message, failure);
        }
    }
}
