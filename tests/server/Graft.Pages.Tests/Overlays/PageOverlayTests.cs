using Graft.Consensus;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Pages.Tests;

public sealed class PageOverlayTests : IDisposable
{
    private const int PageSize = 512;

    private readonly ArrayScratch _scratch = new(4 * PageSize);

    public void Dispose() => _scratch.Dispose();

    [Fact]
    [Trait("Tier", "All")]
    public void An_overlay_matches_a_plain_file_through_edits_discards_seals_and_rebases()
    {
        for (int seed = 0; seed < TestTier.Size(quick: 60, all: 250, soak: 3000); seed++)
        {
            CompareWithModel(new SeededRandom((ulong)seed));
        }
    }

    [Fact]
    public void Running_out_of_scratch_space_keeps_the_sealed_layers_and_the_overlay_stays_usable()
    {
        using var overlay = new PageOverlay(new ArrayPageFile(PageSize), _scratch.Create, 2 * PageSize);
        Fill(overlay, 3, 1);
        overlay.Seal();
        byte[] before = ArrayPageFile.BytesOf(overlay);

        Assert.Throws<ScratchFullException>(() => Fill(overlay, 4, 2));
        overlay.Discard();

        Assert.Equal(before, ArrayPageFile.BytesOf(overlay));
        Assert.Equal(3 * PageSize, overlay.HeldBytes);
        Fill(overlay, 3, 3);
        Assert.All(ArrayPageFile.BytesOf(overlay), static value => Assert.Equal(3, value));
    }

    [Fact]
    public void An_overlay_spills_only_while_others_hold_the_shared_memory()
    {
        const int Pages = (SharedPageBudget.OwnBytes / PageSize) + 2;
        var shared = new SharedPageBudget(cacheBytes: 0, overlayBytes: 2 * PageSize);
        using var first = new PageOverlay(new ArrayPageFile(PageSize), _scratch.Create, 1 << 20, shared);
        using var second = new PageOverlay(new ArrayPageFile(PageSize), _scratch.Create, 1 << 20, shared);

        Fill(first, Pages, 1);
        Assert.False(_scratch.IsOpen);
        Fill(second, Pages, 2);
        Assert.True(_scratch.IsOpen);
        first.Discard();
        second.Discard();
        Fill(second, Pages, 3);

        Assert.False(_scratch.IsOpen);
    }

    [Fact]
    public void A_flipped_bit_in_the_scratch_file_is_an_IO_error()
    {
        using var overlay = new PageOverlay(new ArrayPageFile(PageSize), _scratch.Create, memoryBytesMax: 0);
        Fill(overlay, 1, 7);

        _scratch.Bytes[100] ^= 1;

        Assert.Throws<IOException>(() => overlay.Read(1, new byte[PageSize]));
    }

    [Fact]
    public void A_rebase_on_other_contents_is_refused_and_changes_nothing()
    {
        using var overlay = new PageOverlay(new ArrayPageFile(PageSize), _scratch.Create, 1 << 20);
        Fill(overlay, 2, 1);
        long layer = overlay.Seal();
        var other = new ArrayPageFile(PageSize);
        Fill(other, 2, 9);

        Assert.Throws<InvalidDataException>(() => overlay.Rebase(other, layer));
        Assert.Throws<ArgumentOutOfRangeException>(() => overlay.Rebase(other, layer + 1));

        Assert.All(ArrayPageFile.BytesOf(overlay), static value => Assert.Equal(1, value));
    }

    [Fact]
    public void Executing_and_encoding_allocate_nothing_once_the_buffers_exist()
    {
        var committed = new ArrayPageFile(PageSize);
        committed.SetPageCount(8);
        using var overlay = new PageOverlay(committed, _scratch.Create, 1 << 20);
        var encoder = new DeltaEncoder(PageSize);
        (byte[] contents, byte[] piece) = (new byte[PageSize], new byte[8192]);

        long allocated = 0;
        for (int round = 0; round < 100; round++)
        {
            long start = GC.GetAllocatedBytesForCurrentThread();
            contents[round]++;
            overlay.Write(5, contents);
            overlay.Write(2, contents);
            encoder.TryEncode(overlay, piece, out _);
            overlay.Discard();
            allocated += round < 2 ? 0 : GC.GetAllocatedBytesForCurrentThread() - start;
        }

        Assert.Equal(0, allocated);
    }

    private static void Fill(IPageFile file, uint pages, byte value)
    {
        file.SetPageCount(pages);
        for (uint page = 1; page <= pages; page++)
        {
            file.Write(page, Enumerable.Repeat(value, PageSize).ToArray());
        }
    }

    private static void CompareWithModel(SeededRandom random)
    {
        using var scratch = new ArrayScratch(((2 * RandomEdits.PagesMax) + 1) * PageSize);
        var model = new ArrayPageFile(PageSize);
        RandomEdits.Apply(random, 20, model);
        List<ArrayPageFile> versions = [model.Copy()];
        ArrayPageFile source = model.Copy();
        int included = 0;
        using var overlay = new PageOverlay(source, scratch.Create, (long)random.NextBelow(12) * PageSize);
        var encoder = new DeltaEncoder(PageSize);
        for (int round = 0; round < 30; round++)
        {
            RandomEdits.Apply(random, (int)random.NextBelow(12), model, overlay);
            if (random.Chance(300))
            {
                Rebase(included + (int)random.NextBelow((ulong)(versions.Count - included)));
            }

            ArrayPageFile.AssertEqual(model, overlay);
            ArrayPageFile.AssertEqual(versions[^1], overlay.Before);
            if (random.Chance(250))
            {
                overlay.Discard();
                model = versions[^1].Copy();
            }
            else
            {
                ArrayPageFile replica = versions[^1].Copy();
                encoder.Encode(overlay, DeltaEncoder.PieceBytesMin << (int)random.NextBelow(9)).ApplyTo(replica);
                ArrayPageFile.AssertEqual(model, replica);
                Assert.Equal(versions.Count, overlay.Seal());
                versions.Add(replica);
            }

            Assert.False(overlay.IsModified);
        }

        Rebase(versions.Count - 1);
        ArrayPageFile.AssertEqual(model, overlay);
        Assert.Equal((0, false), (overlay.HeldBytes, scratch.IsOpen));

        void Rebase(int layer)
        {
            source.ReadFailure = new InvalidOperationException("The old version was read after its pin was released.");
            (source, included) = (versions[layer].Copy(), layer);
            overlay.Rebase(source, layer);
        }
    }
}
