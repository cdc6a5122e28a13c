namespace Graft.Cli.Tests;

/// <summary>Tests that no command changes a script's carriage returns, or skips the SQL after one.</summary>
[Trait("Tier", "All")]
public sealed class CarriageReturnTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const string Hidden = "-- tables\rCREATE TABLE hidden(a);\r";
    private const string Cause = "ends with a carriage return";

    [Fact]
    public async Task The_shell_keeps_carriage_returns_in_strings() =>
        Assert.Contains(
            "610D620D0A63",
            await server.ShellAsync(".mode csv\r\nSELECT hex('a\rb\r\nc');\r\n"),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("import")]
    [InlineData("command", "-f")]
    [InlineData("command", "--all", "-f")]
    public async Task A_file_whose_comment_hides_statements_is_refused(params string[] command)
    {
        string file = await server.SaveAsync("hidden.sql", Hidden);

        Assert.Contains(Cause, (await server.RunAsync(2, [.. command, file])).Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sql", Hidden)]
    [InlineData("sql", "# tables\rCREATE TABLE hidden(a);\r")]
    [InlineData("sql", ".print tables\rCREATE TABLE hidden(a);\r")]
    [InlineData("command", Hidden)]
    public async Task An_argument_whose_comment_hides_statements_is_refused(string command, string sql) =>
        Assert.Contains(Cause, (await server.RunAsync(2, command, sql)).Talk, StringComparison.Ordinal);
}
