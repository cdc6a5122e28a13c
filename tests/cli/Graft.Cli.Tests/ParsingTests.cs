using System.CommandLine;
using System.Text.Json;

namespace Graft.Cli.Tests;

public sealed class ParsingTests
{
    [Fact]
    public async Task An_unknown_command_prints_a_short_error_with_a_suggestion()
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, "statu");

        Assert.Equal(
            """
            error: 'statu' is not a graft command                                  [usage]
              did you mean: status
              try: graft help

            """,
            graft.Error
        );
        Assert.Empty(graft.Out);
    }

    [Theory]
    [InlineData("unknown flag '--consistenc' for graft query", "query", "--consistenc", "stale", "SELECT 1")]
    [InlineData("did you mean: --consistency", "query", "--consistenc", "stale", "SELECT 1")]
    [InlineData("unexpected argument '1' for graft query", "query", "SELECT", "1")]
    [InlineData("put the SQL in quotes", "query", "SELECT", "1")]
    [InlineData("'lst' is not a graft member command", "member", "lst")]
    [InlineData("try: graft start ADDRESS -c PEER", "join", "127.0.0.1:8080")]
    [InlineData("expected SQL from exactly one source", "query")]
    [InlineData("expected SQL from exactly one source", "command", "-f", "x.sql", "SELECT 1")]
    [InlineData("unknown flag '--pretend' for graft command", "command", "-f", "x.sql", "--pretend")]
    [InlineData("the file '/there/is/none.sql' does not exist", "command", "-f", "/there/is/none.sql")]
    [InlineData("-c: expected <host>:<port>, found 'nowhere'", "query", "SELECT 1", "-c", "nowhere")]
    [InlineData("-c: expected <host>:<port>, found '127.0.0.1:0'", "status", "-c", "127.0.0.1:0")]
    [InlineData("--timeout: expected a duration such as 500ms, 5s or 1m, found '5'", "status", "--timeout", "5")]
    [InlineData("--output: expected table, wide, json, jsonl, csv or sheet, found 'xml'", "status", "-o", "xml")]
    [InlineData("are mutually exclusive", "query", "--consistency", "stale", "--at-least", "5", "SELECT 1")]
    [InlineData(
        "--consistency: expected linearizable, lease or stale, found 'strong'",
        "query",
        "--consistency",
        "strong",
        "SELECT 1"
    )]
    [InlineData("--limit: expected a positive number, found 0", "query", "--limit", "0", "SELECT 1")]
    [InlineData("-p: expected name=value, found 'ada'", "command", "-p", "ada", "SELECT 1")]
    [InlineData("try: graft start 127.0.0.1:7005 --bootstrap", "start", "--port", "7005")]
    [InlineData("try: graft start [::1]:7005 ...", "start", "--port=7005", "--host", "::1", "-c", "a:1")]
    [InlineData("to choose a node, use -c HOST:PORT", "status", "--port", "7005")]
    [InlineData("'graft.db' has no port", "status", "-c", "graft.db")]
    [InlineData("no help found for 'qury'", "help", "qury")]
    [InlineData("unsupported shell 'csh'", "completion", "csh")]
    [InlineData("missing argument for graft completion: shell", "completion")]
    [InlineData("--before requires a value: entry", "restore", "archive", "--before", "--archive-key", "key")]
    [InlineData("--before: expected", "restore", "archive", "--before=--archive-key")]
    public async Task Usage_errors_are_written_to_stderr(string expected, params string[] typed)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, typed);

        Assert.Contains(expected, graft.Talk, StringComparison.Ordinal);
        Assert.InRange(graft.Error.Split('\n').Length, 2, 5);
        Assert.Empty(graft.Out);
    }

    [Theory]
    [InlineData("graft restore", "app.db", "start")]
    [InlineData("graft status --config", "graft.yml", "status", "-c")]
    public async Task A_file_in_place_of_an_address_gets_advice(string advice, string name, params string[] typed)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-parsing-");
        try
        {
            string file = Path.Join(directory.FullName, name);
            await File.WriteAllTextAsync(file, "", TestContext.Current.CancellationToken);

            TestTerminal graft = await new TestTerminal().ExpectAsync(2, [.. typed, file]);

            Assert.Contains($"{advice} {ShellWord.Of(file)}", graft.Talk, StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Every_flag_reports_a_missing_value()
    {
        RootCommand root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);
        foreach (Command command in root.Subcommands.Where(static command => command.Subcommands.Count == 0))
        {
            IEnumerable<Option> all = root.Options.Concat(command.Options);
            foreach (Option option in all.Where(static each => each.Arity.MinimumNumberOfValues > 0))
            {
                await new TestTerminal().ExpectAsync(2, command.Name, option.Name);
            }
        }

        TestTerminal start = await new TestTerminal().ExpectAsync(2, "start", "127.0.0.1:8080", "-c");
        Assert.Contains("-c requires a value", start.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_flag_is_never_taken_for_the_value_of_the_one_before_it()
    {
        RootCommand root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);
        foreach (Command command in root.Subcommands)
        {
            IEnumerable<Option> all = root.Options.Concat(command.Options);
            foreach (Option option in all.Where(static each => each.Arity.MinimumNumberOfValues > 0))
            {
                TestTerminal graft = await new TestTerminal().ExpectAsync(
                    2,
                    command.Name,
                    option.Name,
                    "--quiet",
                    "--",
                    "program"
                );
                Assert.Contains($"{option.Name} requires a value", graft.Talk, StringComparison.Ordinal);
            }
        }
    }

    [Theory]
    [InlineData("statu", "--json")]
    [InlineData("statu", "-o", "json")]
    [InlineData("query", "--json", "--limit", "many")]
    public async Task An_error_is_one_line_of_json_for_scripts(params string[] typed)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(2, typed);

        using JsonDocument error = JsonDocument.Parse(graft.Error);
        Assert.Equal("usage", error.RootElement.GetProperty("error").GetProperty("code").GetString());
        Assert.Equal(1, graft.Error.Count(each => each == '\n'));
    }

    [Fact]
    public async Task Variables_stand_for_flags()
    {
        var graft = new TestTerminal { Variables = { ["GRAFT_CLUSTER"] = "nowhere" } };
        await graft.ExpectAsync(2, "status");
        Assert.Contains("GRAFT_CLUSTER: expected <host>:<port>", graft.Error, StringComparison.Ordinal);

        graft = new TestTerminal { Variables = { ["GRAFT_TIMEOUT"] = "soon" } };
        await graft.ExpectAsync(2, "status");
        Assert.Contains("GRAFT_TIMEOUT: expected a duration", graft.Error, StringComparison.Ordinal);

        graft = new TestTerminal { Variables = { ["GRAFT_OUTPUT"] = "json" } };
        await graft.ExpectAsync(2, "statu");
        Assert.StartsWith("{\"error\"", graft.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_has_the_three_groups_and_names_every_command_once()
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(0, "help");

        int membership = graft.Out.IndexOf("Cluster membership commands:", StringComparison.Ordinal);
        int machine = graft.Out.IndexOf("SQL commands:", StringComparison.Ordinal);
        int administration = graft.Out.IndexOf("Cluster administration commands:", StringComparison.Ordinal);
        Assert.True(membership > 0 && membership < machine && machine < administration);
        Assert.All(graft.Out.Split('\n'), line => Assert.InRange(line.Length, 0, 80));
        Assert.Equal(graft.Out, (await new TestTerminal().ExpectAsync(0)).Out);
        Assert.Equal(graft.Out, (await new TestTerminal().ExpectAsync(0, "-h")).Out);
        Assert.Equal(graft.Out, (await new TestTerminal().ExpectAsync(0, "--help")).Out);
    }

    [Fact]
    public async Task Every_command_has_a_group_and_the_same_help_both_ways()
    {
        System.CommandLine.RootCommand root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);
        foreach (System.CommandLine.Command command in root.Subcommands)
        {
            Assert.Contains(Assert.IsType<GraftVerb>(command).Group, VerbGroup.All);
            TestTerminal asked = await new TestTerminal().ExpectAsync(0, "help", command.Name);
            TestTerminal flagged = await new TestTerminal().ExpectAsync(0, command.Name, "-h");

            Assert.Equal(asked.Out, flagged.Out);
            Assert.Contains($"graft {command.Name}", asked.Out, StringComparison.Ordinal);
            Assert.All(asked.Out.Split('\n'), line => Assert.InRange(line.Length, 0, 80));
        }
    }

    [Fact]
    public async Task Subcommands_have_help()
    {
        Assert.Equal(
            (await new TestTerminal().ExpectAsync(0, "help", "member", "list")).Out,
            (await new TestTerminal().ExpectAsync(0, "member", "list", "-h")).Out
        );
        Assert.Contains(
            "unknown-outcome",
            (await new TestTerminal().ExpectAsync(0, "help", "exit-codes")).Out,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("-v")]
    [InlineData("--version")]
    public async Task The_version_is_one_line(string flag)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(0, flag);

        Assert.Matches("^graft version [0-9]+\\.[0-9]+\\.[0-9]+( \\(commit [0-9a-f]{12}\\))?\n$", graft.Out);
    }

    [Theory]
    [InlineData("graft co", "command", "completion", "configuration")]
    [InlineData("graft query --consistency l", "lease", "linearizable")]
    [InlineData("graft completion ", "bash", "fish", "pwsh", "zsh")]
    public async Task Completion_suggests_matching_words(string line, params string[] expected)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync(0, $"[suggest:{line.Length}]", line);

        Assert.Superset(expected.ToHashSet(), graft.Out.Split('\n').ToHashSet());
    }

    [Theory]
    [InlineData("bash", "complete -o default -F _graft graft")]
    [InlineData("zsh", "compdef _graft graft")]
    [InlineData("fish", "complete -c graft")]
    [InlineData("pwsh", "Register-ArgumentCompleter")]
    public async Task Each_shell_has_its_script(string shell, string expected)
    {
        Assert.Contains(
            expected,
            (await new TestTerminal().ExpectAsync(0, "completion", shell)).Out,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("stauts", "status")]
    [InlineData("conf", "configuration")]
    [InlineData("QUERY", "query")]
    public void The_nearest_name_is_suggested(string typed, string expected)
    {
        Assert.Equal(
            [expected],
            Suggestions.For(typed, ["status", "start", "configuration", "query", "leader"]).Take(1)
        );
    }

    [Fact]
    public void Nothing_is_suggested_without_a_similar_name()
    {
        Assert.Empty(Suggestions.For("frobnicate", ["status", "start", "query"]));
    }

    [Theory]
    [InlineData("NULL", "NULL")]
    [InlineData("7", "7")]
    [InlineData("-7", "-7")]
    [InlineData("7.5", "7.5")]
    [InlineData("1e3", "'1e3'")]
    [InlineData("02134", "'02134'")]
    [InlineData("1.10", "'1.10'")]
    [InlineData("+4930123", "'+4930123'")]
    [InlineData("ada", "'ada'")]
    [InlineData("'7'", "'7'")]
    [InlineData("'it''s'", "'it''s'")]
    [InlineData("x'beef'", "x'beef'")]
    [InlineData("x'bee'", "'x''bee'''")]
    [InlineData("", "''")]
    [InlineData("inf", "'inf'")]
    [InlineData("99999999999999999999", "'99999999999999999999'")]
    public void A_value_that_reads_as_a_literal_is_one_and_all_else_is_text(string typed, string expected)
    {
        Assert.Equal(expected, SqlInput.ReadValue(typed).ToString());
    }

    [Fact]
    public void A_parameter_is_split_at_its_first_equals_sign()
    {
        Assert.Equal(new Sqlite.SqlParameter("n", Sqlite.SqlValue.FromText("a=b")), SqlInput.ReadParameter(":n=a=b"));
    }

    [Theory]
    [InlineData("--limt", true)]
    [InlineData("-x", true)]
    [InlineData("--timeout=5s", true)]
    [InlineData("-- a comment\nSELECT 1", false)]
    [InlineData("--", false)]
    [InlineData("-1", false)]
    [InlineData("SELECT 1", false)]
    public void A_comment_is_no_flag(string text, bool isFlag)
    {
        Assert.Equal(isFlag, ParseFailure.LooksLikeFlag(text));
    }

    [Theory]
    [InlineData("500ms", 500)]
    [InlineData("5s", 5000)]
    [InlineData("1.5m", 90_000)]
    [InlineData("2h", 7_200_000)]
    public void Times_are_read(string text, double milliseconds)
    {
        Assert.True(Durations.TryParse(text, out TimeSpan length));
        Assert.Equal(milliseconds, length.TotalMilliseconds);
    }

    [Theory]
    [InlineData("5")]
    [InlineData("s")]
    [InlineData("-1s")]
    [InlineData("1e9d")]
    [InlineData("99999999999d")]
    public void Invalid_durations_are_rejected(string text)
    {
        Assert.False(Durations.TryParse(text, out _));
    }
}
