namespace Graft.EndToEnd.Tests;

/// <summary>
/// Schema migration tools change a column of a referenced table that has rows. The schema and the rows must then equal
/// those of the same tool on a local file.
/// </summary>
[Trait("Tier", "All")]
[Trait("Needs", "MigrationJs")]
public sealed class MigrationToolTests
{
    [Fact]
    public async Task Each_tool_produces_the_same_database_as_on_a_local_file()
    {
        await using var nodes = new GraftNodes();
        var project = new NpmProject(nodes.Root);
        project.CopyFrom("MigrationJs");
        await nodes.StartAsync(1);

        (int code, string output) = await project.RunAsync("node", ["run.mjs", nodes.Addresses[0]], nodes.Bound);

        Assert.True(code == 0, output);
        Assert.Contains("All tools match.", output, StringComparison.Ordinal);
    }
}
