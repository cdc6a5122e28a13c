namespace Graft.Cli.Tests;

/// <summary><c>--quiet</c> hides plans and hints, but no warning about changed or omitted data.</summary>
public sealed class QuietImportTests(ImportServer server) : IClassFixture<ImportServer>
{
    [Theory]
    [InlineData("json", """[{"a":9007199254740993.0}]""", "is rounded")]
    [InlineData("json", """[{"a":9007199254740993.0}]""", "is rounded", "--round")]
    [InlineData("json", """[{"a":9007199254740993.0}]""", "is rounded", "--dry-run")]
    [InlineData("csv", "a\n9007199254740993.0\n", "is rounded", "--round")]
    [InlineData("csv", "a\n1\nN/A\n", "imported as NULL")]
    [InlineData("csv", "a\n007\n", "007 is stored as a number")]
    [InlineData("csv", "a,b\n1,x\n", "the values in the file are ignored")]
    [InlineData("jsonl", """{"a":NaN}""", "imported as NULL")]
    public async Task A_changed_value_is_reported(string format, string text, string warning, params string[] flags)
    {
        await server.WriteAsync("DROP TABLE IF EXISTS t; CREATE TABLE t(a INTEGER, b TEXT AS (a))");
        string file = await server.SaveAsync($"t.{format}", text);

        TestTerminal import = await server.RunAsync(0, ["import", file, "-q", .. flags]);

        Assert.StartsWith("warning: ", import.Error, StringComparison.Ordinal);
        Assert.Contains(warning, import.Talk, StringComparison.Ordinal);
        Assert.Empty(import.Out);
    }

    [Fact]
    public async Task Values_that_are_stored_as_written_cause_no_output()
    {
        string file = await server.SaveAsync("codes.csv", "id,code\n1,007\n");

        TestTerminal import = await server.RunAsync(0, "import", file, "-q");

        Assert.Empty(import.Out + import.Error);
    }

    [Fact]
    public void A_quiet_restore_lists_only_unexpected_omissions()
    {
        var report = new RestoreReport();
        report.Include("accounts", "2 users");
        report.Omit("settings", "none archived");
        report.Warn("webhooks", "orders");

        Assert.Equal("  not restored  webhooks: orders\n", report.Describe(isPlan: false, isQuiet: true));
    }
}
