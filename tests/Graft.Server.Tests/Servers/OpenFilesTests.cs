namespace Graft.Server.Tests;

public sealed class OpenFilesTests
{
    [Theory]
    [InlineData(6, 1024, null)]
    [InlineData(200, 4096, 21_200L)]
    [InlineData(200, 21_200, null)]
    public void Databases_must_fit_into_the_descriptors_that_connections_leave(int count, ulong files, long? needed) =>
        Assert.Equal(needed, OpenFiles.FindNeededLimit(count, files));

    [Theory]
    [InlineData(1024, 312, 78)]
    [InlineData(400, 50, 12)]
    [InlineData(20_000, 4096, 1024)]
    [InlineData(ulong.MaxValue, 4096, 1024)]
    [InlineData(1, 1, 1)]
    public void Connection_limits_leave_file_descriptors_for_the_node(ulong files, int http, int others)
    {
        Assert.Equal(http, OpenFiles.Share(4096, part: 2, files));
        Assert.Equal(others, OpenFiles.Share(1024, part: 8, files));
    }
}
