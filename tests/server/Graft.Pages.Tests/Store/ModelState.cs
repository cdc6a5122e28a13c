using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Pages.Tests.Store;

/// <summary>The expected contents of one version.</summary>
internal sealed record ModelState(
    int Version,
    byte[] Tag,
    ImmutableSortedDictionary<int, ModelFile> Files,
    ImmutableSortedDictionary<byte, byte[]> Rows
)
{
    internal static ModelState Empty { get; } =
        new(0, [], ImmutableSortedDictionary<int, ModelFile>.Empty, ImmutableSortedDictionary<byte, byte[]>.Empty);

    internal LogIndex Applied => new((ulong)Version);

    internal void AssertEqual(PageVersion version)
    {
        Assert.Equal((Version, Applied), (version.Number, version.Applied));
        Assert.True(version.Tag.Span.SequenceEqual(Tag));
        Assert.True(Files.Keys.SequenceEqual(version.FileIds));
        foreach ((int id, ModelFile expected) in Files)
        {
            expected.AssertEqual(version.File(id));

            // Again without the cache, which could hide wrong bytes on disk.
            byte[] all = new byte[expected.Pages.Count * expected.PageSize];
            version.File(id).ReadMany(1, all);
            foreach ((int index, byte[] page) in expected.Pages.Index())
            {
                Assert.True(all.AsSpan(index * page.Length, page.Length).SequenceEqual(page));
            }
        }
    }

    internal void AssertEqual(IReadOnlyList<StoreRow> rows) =>
        Assert.True(
            Rows.Select(static row => $"{row.Key:X2}={Convert.ToHexString(row.Value)}")
                .SequenceEqual(
                    rows.Select(static row =>
                        $"{Convert.ToHexString(row.Key.Span)}={Convert.ToHexString(row.Value!.Value.Span)}"
                    ),
                    StringComparer.Ordinal
                ),
            "The rows differ from the model."
        );
}
