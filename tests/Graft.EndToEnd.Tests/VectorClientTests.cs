namespace Graft.EndToEnd.Tests;

/// <summary>Vector search on a follower gives the same results as libSQL on a local file.</summary>
[Trait("Tier", "All")]
public sealed class VectorClientTests
{
    [Fact]
    [Trait("Needs", "LibsqlJs")]
    public Task A_restored_libsql_file_has_the_same_vectors_and_distances() => AssertAsync("LibsqlJs", "vectors.mjs");

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "MastraJs")]
    public Task The_vector_store_of_Mastra_works_unchanged() => AssertAsync("MastraJs", "check.mjs");

    private static async Task AssertAsync(string folder, string program)
    {
        await using var nodes = new GraftNodes();
        var project = new NpmProject(Directory.CreateDirectory(nodes.PathOf(folder)).FullName);
        project.CopyFrom(folder);
        await nodes.StartAsync(2);

        (int code, string output) = await project.RunAsync("node", [program, nodes.Addresses[1]], nodes.Bound);

        Assert.True(code == 0, output);
        Assert.Contains("All checks passed.", output, StringComparison.Ordinal);
    }
}
