using System.Runtime.InteropServices;

namespace Graft.Pages;

/// <summary>
/// The writer's bounded buffer of changed pages. The images lie next to each other, as the body of the next journal
/// record. A page is hashed only when its hash is needed, so that many changes of a page cost one hash.
/// </summary>
internal sealed class DirtyPages(int bytesMax, bool isShared)
{
    // Pages of zeros take no space in the buffer, so their number needs its own limit.
    private const int CountMax = 8192;

    private static readonly byte[] ZeroPage = new byte[PageArguments.PageSizeMax];

    private readonly List<DirtyPage> _pages = [];
    private readonly Dictionary<(int File, uint Page), int> _positions = [];
    private readonly List<int> _unhashed = [];
    private readonly RecordBuffer _images = new(isShared);
    private int _imageBytes;

    /// <summary>The number of pages, without those that were removed.</summary>
    internal int Count => _positions.Count;

    /// <summary>All pages in order of their first change, including those that were removed.</summary>
    internal Span<DirtyPage> All => CollectionsMarshal.AsSpan(_pages);

    internal ReadOnlyMemory<byte> Images => _images.Bytes.AsMemory(0, _imageBytes);

    internal static ReadOnlySpan<byte> Zeros(int pageSize) => ZeroPage.AsSpan(0, pageSize);

    /// <summary>Returns whether one more page fits. An empty buffer accepts any page.</summary>
    internal bool HasSpaceFor(int imageBytes) =>
        _pages.Count < CountMax && (_imageBytes == 0 || _imageBytes + imageBytes <= bytesMax);

    /// <summary>Returns a page's position in <see cref="All"/>, or -1.</summary>
    internal int Find(WritableFile file, uint page) => _positions.TryGetValue((file.Id, page), out int at) ? at : -1;

    /// <summary>Adds a page of zeros that the file's checksum doesn't include, and returns its position.</summary>
    internal int Add(WritableFile file, uint page)
    {
        int position = _pages.Count;
        _pages.Add(
            new DirtyPage
            {
                File = file,
                Page = page,
                Offset = PageEntry.Zeros,
            }
        );
        _positions.Add((file.Id, page), position);
        _unhashed.Add(position);
        return position;
    }

    internal ReadOnlySpan<byte> Read(in DirtyPage page) =>
        page.Offset == PageEntry.Zeros
            ? Zeros(page.File!.PageSize)
            : _images.Bytes.AsSpan(page.Offset, page.File!.PageSize);

    /// <summary>Returns a page's image for changing. The image of a page of zeros has undefined contents.</summary>
    internal Span<byte> Change(int position)
    {
        ref DirtyPage page = ref All[position];
        WritableFile file = page.File!;
        if (page.Hash is { } hash)
        {
            file.SubtractHash(hash);
            page.Hash = null;
            _unhashed.Add(position);
        }

        if (page.Offset == PageEntry.Zeros)
        {
            page.Offset = _imageBytes;
            _imageBytes += file.PageSize;
            if (_imageBytes > _images.Bytes.Length)
            {
                _images.Grow((int)Math.Max(_imageBytes, Math.Min(2L * _imageBytes, bytesMax)));
            }
        }

        return _images.Bytes.AsSpan(page.Offset, file.PageSize);
    }

    /// <summary>Removes a page, and takes it out of its file's checksum.</summary>
    internal void Remove(int position)
    {
        ref DirtyPage page = ref All[position];
        page.File!.SubtractHash(page.Hash ?? 0);
        _positions.Remove((page.File.Id, page.Page));
        page.File = null;
    }

    internal void RemoveAll(WritableFile file)
    {
        for (int position = 0; position < _pages.Count; position++)
        {
            if (_pages[position].File == file)
            {
                Remove(position);
            }
        }
    }

    /// <summary>Hashes the pages that changed since the last call, and adds them to their files' checksums.</summary>
    internal void HashChanged()
    {
        foreach (int position in _unhashed)
        {
            ref DirtyPage page = ref All[position];
            if (page.File is { } file)
            {
                page.Hash = PageHash.Of(page.Page, Read(page));
                file.AddHash(page.Hash.Value);
            }
        }

        _unhashed.Clear();
    }

    internal void Clear()
    {
        _pages.Clear();
        _positions.Clear();
        _unhashed.Clear();
        _imageBytes = 0;
        _images.Release();
    }
}
