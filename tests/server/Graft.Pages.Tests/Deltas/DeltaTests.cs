using Graft.Consensus;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Pages.Tests;

public sealed class DeltaTests
{
    [Fact]
    public void The_encoding_of_a_delta_never_changes()
    {
        var file = new ArrayPageFile(512);
        file.SetPageCount(200);
        using PageOverlay overlay = OverlayOn(file);
        Span<byte> first = overlay.Modify(3);
        (first[10], first[13], first[300]) = (0xAA, 0xBB, 0xCC);
        overlay.Modify(200)[511] = 0xDD;

        byte[] piece = Assert.Single(new DeltaEncoder(512).Encode(overlay, 1024));

        Assert.Equal("0209C8000000", Convert.ToHexString(piece[..6]));
        Assert.Equal(overlay.Checksum, System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(piece.AsSpan(6)));
        Assert.Equal(
            "03" + "080AAA0000BB" + "029E02CC" + "00" + "C501" + "02FF03DD" + "00",
            Convert.ToHexString(piece[14..])
        );
    }

    [Theory]
    [InlineData(512)]
    [InlineData(4096)]
    [InlineData(65536)]
    public void Changes_survive_being_cut_into_pieces_of_any_size(int pageSize)
    {
        var encoder = new DeltaEncoder(pageSize);
        for (int seed = 0; seed < Math.Max(2, TestTier.Size(40, 300, 4000) * 512 / pageSize); seed++)
        {
            var random = new SeededRandom((ulong)seed);
            var replica = new ArrayPageFile(pageSize);
            RandomEdits.Apply(random, 30, replica);
            using PageOverlay overlay = OverlayOn(replica.Copy());
            RandomEdits.Apply(random, 30, overlay);
            int pieceBytes = DeltaEncoder.PieceBytesMin + (int)random.NextBelow(4 * (ulong)pageSize);

            encoder.Encode(overlay, pieceBytes).ApplyTo(replica);

            ArrayPageFile.AssertEqual(overlay, replica);
        }
    }

    [Fact]
    public void Bytes_that_moved_within_a_page_are_encoded_as_a_copy()
    {
        var file = new ArrayPageFile(512);
        file.SetPageCount(1);
        Span<byte> original = file.Modify(1);
        for (int at = 0; at < 200; at++)
        {
            original[at] = (byte)(at + 1);
        }

        using PageOverlay overlay = OverlayOn(file.Copy());
        Span<byte> page = overlay.Modify(1);
        page[100..200].CopyTo(page[102..]);
        (page[100], page[101]) = (0xFE, 0xFF);

        List<byte[]> pieces = new DeltaEncoder(512).Encode(overlay, 1024);

        Assert.Equal("01" + "0464FEFF" + "C9010064" + "00", Convert.ToHexString(Assert.Single(pieces)[14..]));
        pieces.ApplyTo(file);
        ArrayPageFile.AssertEqual(overlay, file);
    }

    [Fact]
    public void Overlapping_moves_survive_being_cut_into_pieces_of_any_size()
    {
        var encoder = new DeltaEncoder(512);
        for (int seed = 0; seed < TestTier.Size(300, 3000, 10_000); seed++)
        {
            var random = new SeededRandom((ulong)seed);
            var replica = new ArrayPageFile(512);
            replica.SetPageCount(2);
            for (int at = 0; at < 1024; at++)
            {
                replica.Modify(1 + (uint)(at / 512))[at % 512] = (byte)random.NextBelow(seed % 2 == 0 ? 256UL : 2);
            }

            using PageOverlay overlay = OverlayOn(replica.Copy());
            for (int move = 0; move < 20; move++)
            {
                Span<byte> page = overlay.Modify(1 + (uint)random.NextBelow(2));
                page.Slice((int)random.NextBelow(400), (int)random.NextBelow(112))
                    .CopyTo(page[(int)random.NextBelow(400)..]);
                page[(int)random.NextBelow(512)] ^= 1;
            }

            encoder.Encode(overlay, DeltaEncoder.PieceBytesMin + (int)random.NextBelow(600)).ApplyTo(replica);

            ArrayPageFile.AssertEqual(overlay, replica);
        }
    }

    [Fact]
    public void A_delta_omits_the_zeros_of_added_pages()
    {
        using PageOverlay overlay = OverlayOn(new ArrayPageFile());
        overlay.SetPageCount(100);
        overlay.Modify(50)[2000] = 1;

        byte[] piece = Assert.Single(new DeltaEncoder(4096).Encode(overlay, 1024));

        Assert.Equal(20, piece.Length);
    }

    [Fact]
    public void A_piece_that_adds_too_many_pages_is_refused_before_the_file_grows()
    {
        using PageOverlay file = OverlayOn(new ArrayPageFile(512));
        file.SetPageCount(1);

        Assert.Throws<DeltaException>(() => DeltaDecoder.Apply(Convert.FromHexString("010902000001"), file));

        Assert.Equal(1u, file.PageCount);
        DeltaDecoder.Apply(Convert.FromHexString("010901000001"), file);
        Assert.Equal(1 + DeltaDecoder.AddedPagesMax, file.PageCount);
    }

    [Fact]
    public void A_delta_is_empty_only_if_neither_a_byte_nor_the_page_count_changed()
    {
        var file = new ArrayPageFile();
        file.SetPageCount(2);
        using PageOverlay overlay = OverlayOn(file);
        var encoder = new DeltaEncoder(4096);

        overlay.Write(1, new byte[4096]);
        encoder.Encode(overlay, 1024);
        Assert.True(encoder.IsEmpty);

        overlay.SetPageCount(3);
        encoder.Encode(overlay, 1024);
        Assert.False(encoder.IsEmpty);
    }

    [Theory]
    [InlineData(64)]
    [InlineData(8192)]
    public void The_encoder_refuses_a_delta_that_omits_a_change(int pieceBytes)
    {
        var file = new ArrayPageFile(512);
        file.SetPageCount(3);
        file.Modify(1).Fill(1);
        file.Modify(3)[0] = 1;

        Assert.Throws<DeltaException>(() => new DeltaEncoder(512).Encode(new OnlyFirstPage(file), pieceBytes));
    }

    [Fact]
    public void A_missing_part_or_a_different_base_fails_the_final_piece()
    {
        using PageOverlay overlay = OverlayOn(new ArrayPageFile(512));
        overlay.SetPageCount(2);
        overlay.Modify(1).Fill(1);
        List<byte[]> pieces = new DeltaEncoder(512).Encode(overlay, 128);
        var different = new ArrayPageFile(512);
        different.SetPageCount(2);
        different.Modify(2)[7] = 1;

        Assert.Throws<DeltaException>(() => pieces[1..].ApplyTo(new ArrayPageFile(512)));
        Assert.Throws<DeltaException>(() => pieces.ApplyTo(different));
    }

    [Theory]
    [InlineData("")]
    [InlineData("0209 02000000 00")] // The checksum is truncated.
    [InlineData("0309 02000000")] // Unknown format.
    [InlineData("0108 02000000")] // Invalid page size.
    [InlineData("010C 02000000")] // Another page size.
    [InlineData("0109 FFFFFFFF")] // Too many pages.
    [InlineData("0109 02000000 01 0200AA 00 00 00")] // A repeated page.
    [InlineData("0109 02000000 01 0200AA 00 02 00")] // A page beyond the end.
    [InlineData("0109 02000000 01 0200AA 02FF03BB 00")] // A range beyond the page.
    [InlineData("0109 02000000 01 0200AA 0A00BB")] // A range beyond the piece.
    [InlineData("0109 02000000 01 0200AA 0500FF03 00")] // A copy from beyond the page.
    [InlineData("0109 02000000 01 0200AA 05FE0300 00")] // A copy to beyond the page.
    [InlineData("0109 02000000 01 0200AA 010000 00")] // An empty copy.
    [InlineData("0109 02000000 01 0200AA")] // No terminator.
    [InlineData("0109 02000000 01 FFFFFFFF7F FFFFFFFF7F")] // Huge numbers.
    [InlineData("0109 02000000 8180808080 00")] // An overlong number.
    public void A_malformed_piece_is_refused_and_changes_nothing(string hex)
    {
        var file = new ArrayPageFile(512);
        file.SetPageCount(1);
        ArrayPageFile before = file.Copy();
        byte[] piece = Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));

        Assert.Throws<DeltaException>(() => DeltaDecoder.Apply(piece, file));

        ArrayPageFile.AssertEqual(before, file);
    }

    [Fact]
    public void A_damaged_delta_is_refused_or_still_produces_the_right_file()
    {
        var random = new SeededRandom(1);
        var original = new ArrayPageFile(512);
        RandomEdits.Apply(random, 30, original);
        using PageOverlay overlay = OverlayOn(original);
        RandomEdits.Apply(random, 30, overlay);
        byte[] piece = Assert.Single(new DeltaEncoder(512).Encode(overlay, 1 << 16));

        for (int round = 0; round < TestTier.Size(1000, 10_000, 100_000); round++)
        {
            // The upper bytes of the page count are spared, because the model would allocate all those pages.
            int at = (int)random.NextBelow((ulong)piece.Length);
            byte[] damaged = random.Chance(200) ? piece[..(at + 1)] : [.. piece];
            damaged[at] = at is 3 or 4 or 5 ? damaged[at] : (byte)random.NextBelow(256);
            ArrayPageFile file = original.Copy();
            try
            {
                if (DeltaDecoder.Apply(damaged, file).IsFinal)
                {
                    ArrayPageFile.AssertEqual(overlay, file);
                }
            }
            catch (DeltaException)
            {
                // Any other exception fails the test.
            }
        }
    }

    private static PageOverlay OverlayOn(IPageSource source) =>
        new(source, static () => throw new InvalidOperationException("Nothing may spill."), long.MaxValue);

    /// <summary>Changes to an empty file, with a bug: only the first page is reported as changed.</summary>
    private sealed class OnlyFirstPage(IPageSource file) : IPageChanges
    {
        public IPageSource Before { get; } = new EmptyFile(file.PageSize);

        public int PageSize => file.PageSize;

        public uint PageCount => file.PageCount;

        public ulong Checksum => file.Checksum;

        public long ChangedCount => 1;

        public uint NextChanged(uint page) => page == 0 ? 1u : 0;

        public ulong Read(uint page, Span<byte> destination) => file.Read(page, destination);
    }
}
