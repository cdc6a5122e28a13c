using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>The shell, <c>graft command</c> and SQL imports run a script as plain SQLite does.</summary>
public sealed class ScriptDifferentialTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const string Plain = ".mode list\n.headers off\n";

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_shell_prints_the_results_and_errors_of_SQLite()
    {
        foreach (int seed in ConnectionScript.Seeds)
        {
            var script = ConnectionScript.Generate(seed);
            await server.WriteAsync(ConnectionScript.Reset);

            TestTerminal shell = await server.ShellAsync(FailureCode.Sql, $"{Plain}.bail off\n{script.Text}");

            Assert.Equal(
                script.Outcomes.Where(ConnectionScript.IsError),
                shell
                    .Error.Split('\n')
                    .Where(ConnectionScript.IsError)
                    .Select(static line => line.Split('[')[0].TrimEnd())
            );
            string[] rows =
            [
                .. script.Outcomes.Where(static each => each.Length > 0 && !ConnectionScript.IsError(each)),
            ];
            Assert.True(
                rows.SequenceEqual(shell.Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)),
                $"Seed {seed}:\n{script.Text}SQLite: {string.Join('\n', rows)}\nGraft: {shell.Out}{shell.Error}"
            );
            await AssertContentsAsync(script);
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("command")]
    [InlineData("import")]
    public async Task A_file_leaves_the_contents_that_SQLite_does(string verb)
    {
        foreach (int seed in ConnectionScript.Seeds)
        {
            await CompareAsync(verb, ConnectionScript.Generate(seed, isUnit: true));
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("sql", false)]
    [InlineData("sql", true)]
    [InlineData("import", true)]
    public async Task A_script_keeps_a_large_temporary_table_across_commits(string verb, bool isInTransaction)
    {
        await CompareAsync(verb, ConnectionScript.WithLargeTemporary(isInTransaction));
    }

    [Fact]
    public async Task A_script_that_fails_while_rows_are_in_a_large_temporary_table_loses_none()
    {
        List<string> statements = ConnectionScript.WithLargeTemporary(isInTransaction: true).Statements;
        await server.WriteAsync(ConnectionScript.Reset);

        TestTerminal shell = await server.ShellAsync(
            FailureCode.Sql,
            $"{string.Join(';', statements[..5])}; SELECT x;"
        );

        Assert.Contains("which was rolled back", shell.Talk, StringComparison.Ordinal);
        await AssertContentsAsync(ConnectionScript.Of(statements[..1]));
    }

    [Theory]
    [InlineData("")]
    [InlineData("SELECT 1;")]
    public async Task A_transaction_never_commits_without_a_write_that_only_Graft_rejects(string read)
    {
        var before = ConnectionScript.Of(["INSERT INTO p VALUES (1, 1)"]);
        await server.WriteAsync(ConnectionScript.Reset + before.Text);

        await server.ShellAsync(
            FailureCode.Sql,
            $".bail off\nBEGIN;{read}\nCREATE TABLE _graft_copy AS SELECT * FROM p;\nDELETE FROM p;\nCOMMIT;"
        );

        await AssertContentsAsync(before);
    }

    [Fact]
    public async Task The_rows_of_a_write_are_printed_although_the_next_write_fails()
    {
        const string Insert = "INSERT INTO p VALUES (7, 0) RETURNING id;";
        await server.WriteAsync(ConnectionScript.Reset);

        TestTerminal shell = await server.ShellAsync(
            FailureCode.Sql,
            $"{Plain}.bail off\nBEGIN;{Insert}{Insert}COMMIT;"
        );

        Assert.Equal("7\n", shell.Out);
    }

    [Fact]
    public Task An_import_keeps_counters_and_pragmas_between_its_requests() =>
        CompareAsync(
            "import",
            ConnectionScript.Of([
                "PRAGMA recursive_triggers=ON",
                "INSERT INTO p VALUES (1, 0), (3, 0), (5, 0), (8, 0)",
                .. Enumerable.Repeat("SELECT 1", 2000),
                "INSERT INTO log VALUES (last_insert_rowid(), changes())",
                "DELETE FROM p WHERE id = 1",
            ])
        );

    private async Task CompareAsync(string verb, ConnectionScript script)
    {
        await server.WriteAsync(ConnectionScript.Reset);
        string file = await server.SaveAsync("script.sql", script.Text);
        if (verb != "command")
        {
            await server.RunAsync(0, verb, verb == "sql" ? $".read {file}" : file);
        }
        else if (await server.TryAsync(verb, "-f", file) != 0)
        {
            // A command has no connection, so it must use or drop the rows that it has copied into a temporary table.
            TestTerminal refused = await server.RunAsync((int)FailureCode.Sql, verb, "-f", file);
            Assert.Contains("the temporary table parked would be lost", refused.Error, StringComparison.Ordinal);
            await server.RunAsync(0, verb, "-f", await server.SaveAsync("drop.sql", $"{script.Text}DROP TABLE parked"));
        }

        await AssertContentsAsync(script);
    }

    private async Task AssertContentsAsync(ConnectionScript script)
    {
        string contents = (await server.ShellAsync(Plain + ConnectionScript.ContentsQuery)).TrimEnd('\n');
        Assert.True(script.Contents == contents, $"{script.Text}SQLite: {script.Contents}\nGraft: {contents}");
    }
}
