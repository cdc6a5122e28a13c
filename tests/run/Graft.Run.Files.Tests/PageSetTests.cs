using Graft.Consensus;

namespace Graft.Run.Files.Tests;

public sealed class PageSetTests
{
    private const int PageSize = 4096;

    [Theory]
    [InlineData(1, 100, (int)PagePacking.Snappy)]
    [InlineData(8, 2000, (int)PagePacking.Snappy)]
    [InlineData(9, 2000, (int)PagePacking.Brotli)]
    [InlineData(1, PageSize, (int)PagePacking.None)]
    [InlineData(9, PageSize, (int)PagePacking.None)]
    [InlineData(0, 0, (int)PagePacking.None)]
    public void Pages_round_trip_with_each_compression(int count, int filled, int packing)
    {
        byte[] pages = Draw(count, filled);
        byte[] unpacked = new byte[pages.Length];

        PageSet set = PageSet.TryRead(Encode(pages))!.Value;

        Assert.Equal((PagePacking)packing, set.Packing);
        Assert.True(set.TryUnpack(unpacked));
        Assert.Equal(pages, unpacked);
        Assert.False(set.TryUnpack(new byte[pages.Length + PageSize]));
    }

    /// <summary>Every node unpacks an entry, so an exception would stop all of them.</summary>
    [Fact]
    public void Corrupt_bytes_do_not_throw_and_truncated_input_is_rejected()
    {
        byte[] whole = Encode(Draw(count: 2, filled: 100));
        byte[] unpacked = new byte[2 * PageSize];

        for (int at = PageSet.HeadBytes + (2 * sizeof(uint)); at < whole.Length; at++)
        {
            Assert.False(PageSet.TryRead(whole.AsMemory(0, at))!.Value.TryUnpack(unpacked));
            foreach (byte other in (byte[])[0, 1, 2, 3, 0x7F, 0x80, 0xFC, 0xFF])
            {
                byte[] changed = [.. whole];
                changed[at] = other;
                Assert.Null(Record.Exception(() => PageSet.TryRead(changed)!.Value.TryUnpack(unpacked)));
            }
        }
    }

    private static byte[] Encode(byte[] pages)
    {
        uint[] numbers = [.. Enumerable.Range(2, pages.Length / PageSize).Select(static number => (uint)number)];
        byte[] bytes = new byte[PageSet.SizeMax(numbers.Length, PageSize)];
        return bytes[..PageSet.Write(numbers, pages, bytes)];
    }

    // Each page starts with the given number of random bytes, followed by zeros.
    private static byte[] Draw(int count, int filled)
    {
        var random = new SeededRandom(1);
        byte[] pages = new byte[count * PageSize];
        for (int at = 0; at < pages.Length; at++)
        {
            pages[at] = at % PageSize < filled ? (byte)(random.NextUInt64() % 256) : (byte)0;
        }

        return pages;
    }
}
