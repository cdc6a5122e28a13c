namespace Graft.Storage.Tests.Disks;

public sealed class DirectAppenderTests : IDisposable
{
    private const int Block = DirectAppender.BlockBytes;
    private const int FileBytes = 4 * DirectAppender.ChunkBytes;

    private readonly TemporaryDirectory _directory = new();
    private readonly DirectAppender _appender = new();

    public DirectAppenderTests() => File.WriteAllBytes(_directory["a"], Filled(FileBytes, 0xEE));

    public void Dispose()
    {
        _appender.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void A_reader_of_the_page_cache_sees_each_append_and_only_its_last_block_is_padded()
    {
        var disk = new FileDisk(_directory.Path);
        using IDiskFile reader = disk.Open("a", DiskAccess.Read);
        _appender.Open(disk.TryOpenDirect("a") ?? disk.Open("a", DiskAccess.ReadWrite), Block);
        byte[] expected = Filled(FileBytes, 0xEE);
        byte[] actual = new byte[FileBytes];
        int[] lengths = [1, 64, Block - 65, Block, 100, (2 * DirectAppender.ChunkBytes) + 7, 3 * Block, 0, 5];
        var random = new Random(1);
        int end = Block;

        foreach (int length in lengths)
        {
            // A length of zero stands for a jump to the next block, as the log makes for a mark.
            end = length == 0 ? RoundUp(end) : end;
            random.NextBytes(expected.AsSpan(end, length));
            _appender.Append(expected.AsSpan(end, length), end);
            end += length;
            expected.AsSpan(end..RoundUp(end)).Clear();

            Assert.Equal(FileBytes, reader.Read(actual, 0));
            Assert.True(expected.AsSpan().SequenceEqual(actual), $"The file differs after appending {length} bytes.");
        }
    }

    [Fact]
    public void A_file_that_rejects_the_alignment_is_not_used()
    {
        var calls = new FaultyCalls();
        calls.Fail(nameof(calls.Read), FaultyCalls.EINVAL);

        _appender.Open(new FileDisk(_directory.Path, calls).Open("a", DiskAccess.ReadWrite), Block);

        Assert.False(_appender.IsOpen);
        Assert.True(Assert.Single(calls.Opened).IsClosed);
    }

    private static int RoundUp(int offset) => (offset + Block - 1) / Block * Block;

    private static byte[] Filled(int length, byte value)
    {
        byte[] bytes = new byte[length];
        Array.Fill(bytes, value);
        return bytes;
    }
}
