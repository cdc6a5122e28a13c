using Graft.Pages;

namespace Graft.Tests.Support;

/// <summary>The simplest possible page file, which serves as the model for the real ones.</summary>
internal sealed class ArrayPageFile(int pageSize = 4096) : IPageFile
{
    private readonly List<byte[]> _pages = [];

    public int PageSize => pageSize;

    public uint PageCount => (uint)_pages.Count;

    public ulong Checksum =>
        _pages.Index().Aggregate(0UL, (sum, page) => unchecked(sum + PageHash.Of((uint)page.Index + 1, page.Item)));

    /// <summary>The number of calls to <see cref="Read"/>.</summary>
    internal int Reads { get; private set; }

    /// <summary>If set, every read throws this exception.</summary>
    internal Exception? ReadFailure { get; set; }

    /// <summary>Returns the contents of any file.</summary>
    internal static byte[] BytesOf(IPageSource source)
    {
        byte[] bytes = new byte[source.PageCount * source.PageSize];
        for (uint page = 1; page <= source.PageCount; page++)
        {
            Span<byte> contents = bytes.AsSpan((int)(page - 1) * source.PageSize, source.PageSize);
            ulong hash = source.Read(page, contents);
            Assert.Equal(PageHash.Of(page, contents), hash);
        }

        return bytes;
    }

    /// <summary>Asserts that two files have the same bytes and checksum.</summary>
    internal static void AssertEqual(IPageSource expected, IPageSource actual)
    {
        Assert.Equal((expected.PageCount, expected.Checksum), (actual.PageCount, actual.Checksum));
        Assert.True(BytesOf(expected).AsSpan().SequenceEqual(BytesOf(actual)), "The files have different bytes.");
    }

    public ulong Read(uint page, Span<byte> destination)
    {
        Reads++;
        Modify(page).CopyTo(destination);
        return ReadFailure is null ? PageHash.Of(page, destination) : throw ReadFailure;
    }

    public Span<byte> Modify(uint page) => _pages[(int)page - 1];

    public void Write(uint page, ReadOnlySpan<byte> bytes) => bytes.CopyTo(Modify(page));

    public void SetPageCount(uint count)
    {
        while (PageCount > count)
        {
            _pages.RemoveAt(_pages.Count - 1);
        }

        while (PageCount < count)
        {
            _pages.Add(new byte[pageSize]);
        }
    }

    internal ArrayPageFile Copy()
    {
        var copy = new ArrayPageFile(pageSize);
        copy._pages.AddRange(_pages.Select(static page => page.ToArray()));
        return copy;
    }
}
