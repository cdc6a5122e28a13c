namespace Graft.Sqlite.Tests;

public sealed class FileTypeSnifferTests
{
    [Theory]
    [InlineData('1')]
    [InlineData('9')]
    public void Bzip2_is_recognized_with_any_block_size(char size) =>
        Assert.Contains(
            "bzip2",
            FileTypeSniffer.Describe([.. "BZh"u8, (byte)size, .. "1AY&SY"u8]),
            StringComparison.Ordinal
        );
}
