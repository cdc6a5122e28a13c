using System.Collections.Immutable;

namespace Graft.Pages.Tests.Store;

/// <summary>The expected contents of one file. The pages are never modified.</summary>
internal sealed record ModelFile(int PageSize, ImmutableList<byte[]> Pages)
{
    internal ModelFile WithPageCount(int count) =>
        this with
        {
            Pages =
                count <= Pages.Count
                    ? Pages.GetRange(0, count)
                    : Pages.AddRange(Enumerable.Repeat(new byte[PageSize], count - Pages.Count)),
        };

    internal void AssertEqual(IPageSource file)
    {
        Assert.Equal((PageSize, (uint)Pages.Count), (file.PageSize, file.PageCount));
        byte[] actual = new byte[PageSize];
        ulong checksum = 0;
        uint page = 0;
        foreach (byte[] expected in Pages)
        {
            ulong hash = file.Read(++page, actual);
            if (!actual.AsSpan().SequenceEqual(expected) || hash != PageHash.Of(page, expected))
            {
                Assert.Fail($"Page {page} of {Pages.Count} differs from the model.");
            }

            checksum = unchecked(checksum + hash);
        }

        Assert.Equal(checksum, file.Checksum);
    }
}
