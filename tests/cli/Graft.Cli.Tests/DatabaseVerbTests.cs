using System.Text.Json;

namespace Graft.Cli.Tests;

/// <summary>Tests <c>graft database</c> and the <c>--database</c> option.</summary>
public sealed class DatabaseVerbTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const int Refused = (int)FailureCode.Refused;
    private const int Findings = (int)FailureCode.Findings;

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_size_limit_without_space_for_data_is_a_usage_error()
    {
        TestTerminal refused = await server.RunAsync(2, "database", "create", "tiny", "--max-size", "16KiB");

        Assert.Contains("--max-size must be at least 32", refused.Talk, StringComparison.Ordinal);
        await server.RunAsync(0, "database", "create", "tiny", "--max-size", "32KiB");
        await server.RunAsync(0, "database", "drop", "tiny", "--yes");
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_database_is_created_listed_and_dropped_only_with_confirmation()
    {
        await server.RunAsync(0, "database", "create", "Blog", "--max-size", "5MiB");
        await server.RunAsync(Refused, "database", "create", "blog");
        await server.RunAsync(Refused, "database", "drop", "blog");
        await server.RunAsync(Refused, "database", "drop", "main", "--yes");

        using JsonDocument list = JsonDocument.Parse((await server.RunAsync(0, "database", "list", "--json")).Out);
        JsonElement blog = list
            .RootElement.GetProperty("databases")
            .EnumerateArray()
            .Single(static each => each.GetProperty("name").ValueEquals("blog"));
        await server.RunAsync(0, "database", "drop", "BLOG", "--yes");
        await server.RunAsync(0, "database", "create", "blog");

        Assert.Equal(5 << 20, blog.GetProperty("maxBytes").GetInt64());
        await server.RunAsync(Refused, "database", "drop", "--database-id", $"{blog.GetProperty("id")}", "--yes");
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Commands_act_on_the_selected_database_only()
    {
        await server.RunAsync(0, "database", "create", "shop");
        await server.RunAsync(0, "import", await server.SaveAsync("pears.csv", "a\n1\n"), "--database", "shop");
        await server.RunAsync(0, "configuration", "set", "write-time-limit=47s", "--database", "shop");
        (string Mark, string[] Words)[] reads =
        [
            ("pears", ["query", "SELECT name FROM sqlite_master"]),
            ("pears", ["dump"]),
            ("pears", ["sql", ".dump"]),
            ("pears", ["log", "inspect", "--json"]),
            ("47s", ["configuration"]),
        ];

        foreach ((string mark, string[] words) in reads)
        {
            TestTerminal named = await server.RunAsync(0, [.. words, "--database", "shop"]);
            TestTerminal usual = await server.RunAsync(0, [.. words, "--database", "default"]);

            Assert.Contains(mark, named.Out, StringComparison.Ordinal);
            Assert.DoesNotContain(mark, usual.Out, StringComparison.Ordinal);
            await server.RunAsync(Refused, [.. words, "--database", "missing"]);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Doctor_checks_the_foreign_keys_of_the_selected_database_and_reports_omitted_ones()
    {
        await server.RunAsync(0, "database", "create", "wiki");
        await server.RunAsync(0, "command", "CREATE TABLE page(a REFERENCES gone)", "--database", "wiki");

        TestTerminal named = await server.RunAsync(Findings, "doctor", "--strict", "--database", "wiki");
        TestTerminal usual = await server.RunAsync(Findings, "doctor", "--strict");

        Assert.Contains("references table gone", named.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("check omits", named.Out, StringComparison.Ordinal);
        Assert.Contains("the foreign key check omits", usual.Out, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Doctor_warns_about_a_named_database_without_the_write_lock()
    {
        const string Command = "graft configuration set write-lock=5s --database unlocked";
        await server.RunAsync(0, "database", "create", "unlocked");
        await server.RunAsync(0, "configuration", "set", "write-lock=0", "--database", "unlocked");

        TestTerminal all = await server.RunAsync(Findings, "doctor", "--strict");
        TestTerminal named = await server.RunAsync(Findings, "doctor", "--strict", "--database", "unlocked");
        await server.RunAsync(0, Command.Split(' ')[1..]);
        TestTerminal after = await server.RunAsync(Findings, "doctor", "--strict");

        Assert.All([all.Out, named.Out], static text =>
            Assert.Matches($"warn  write-lock is off in database unlocked:(?s:.*)run: {Command}", text)
        );
        Assert.DoesNotContain("write-lock is off", after.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("doctor")]
    [InlineData("dashboard")]
    public Task A_command_for_the_whole_cluster_refuses_an_unknown_name(string verb) =>
        server.RunAsync(Refused, verb, "--database", "missing");

    [Theory]
    [InlineData("", "command", "SELECT 1")]
    [InlineData("a&b", "command", "SELECT 1")]
    [InlineData("a&b", "query", "SELECT 1")]
    [InlineData("shop", "member", "list")]
    public Task A_malformed_or_inapplicable_name_is_a_usage_error(string name, string verb, string argument) =>
        server.RunAsync((int)FailureCode.Usage, verb, argument, "--database", name);

    [Theory]
    [InlineData("user", "shop")]
    [InlineData("member", null)]
    public void The_variable_does_not_apply_to_commands_for_the_whole_cluster(string verb, string? expected)
    {
        var terminal = new TestTerminal { Variables = { ["GRAFT_DATABASE"] = "shop" } };

        Assert.Equal(expected, GraftProgram.Read([verb, "list"], terminal.Terminal).Database);
    }

    [Fact]
    public void Suggested_commands_keep_the_database()
    {
        var failure = new Failure(FailureCode.Error, "") { Hints = ["graft doctor", "graft command --resolve 1/2"] };

        string hints = string.Join(", ", new DatabaseChoice("shop").Apply(failure).Hints);

        Assert.Equal("graft doctor, graft command --database shop --resolve 1/2", hints);
    }
}
