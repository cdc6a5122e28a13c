namespace Graft.Server.Tests;

public sealed class SchemaWarningTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(600_000)]
    public async Task A_loaded_script_names_the_objects_that_need_a_missing_function(int blanks)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        string script = $"CREATE TABLE t(a DEFAULT (ulid()), b DEFAULT (abs(1)));{new string(' ', blanks)}";

        string loaded = await server.Client.AskAsync(HttpMethod.Post, "/db/load", script, "text/plain");

        Assert.StartsWith("200", loaded, StringComparison.Ordinal);
        Assert.Contains(
            "\"warning\":\"the table t needs the missing function ulid\"",
            loaded,
            StringComparison.Ordinal
        );
    }
}
