using Graft.Testing;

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
    [InlineData(1024, 24)]
    [InlineData(20_000, 1192)]
    public void Databases_may_use_the_descriptors_that_HTTP_connections_cannot(ulong files, int databases) =>
        Assert.Equal(databases, OpenFiles.CountDatabasesMax(connectionsMax: 4096, files));

    [Fact]
    public void The_systemd_unit_allows_enough_descriptors_for_all_databases()
    {
        const string Key = "LimitNOFILE=";
        string line = File.ReadLines(Path.Join(SourceTree.Root, "deploy", "graft.service"))
            .Single(static each => each.StartsWith(Key, StringComparison.Ordinal));

        Assert.Null(OpenFiles.FindNeededLimit(GroupNames.CountMax, ulong.Parse(line[Key.Length..], provider: null)));
    }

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
