using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests <c>graft sql</c> between <c>BEGIN</c> and <c>COMMIT</c>.</summary>
[Trait("Tier", "All")]
public sealed class ShellTransactionTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();

    private readonly string _root = Directory.CreateTempSubdirectory("graft-shell-").FullName;
    private readonly List<ExampleProcess> _nodes = [];
    private readonly List<string> _addresses = [];

    [Fact]
    public async Task Dot_commands_read_and_write_within_the_open_transaction()
    {
        await StartAsync(1);
        await File.WriteAllTextAsync(Path.Join(_root, "rows.csv"), "x\n1\n", _bound.Token);

        GraftCommand run = await GraftCommand.RunAsync(
            $"""
            .bail off
            BEGIN;
            CREATE TABLE made(x);
            .schema
            .import {_root}/rows.csv made
            .import {_root}/rows.csv new
            .restore {_root}/other.db
            SELECT made.x + new.x AS both FROM made, new;
            ROLLBACK;
            .schema
            BEGIN;
            .import {_root}/rows.csv kept
            COMMIT;
            SELECT x AS last FROM kept;
            """,
            ["sql", "-c", _addresses[0]],
            _bound.Token
        );

        const string Imported = "1 row imported into";
        Assert.Equal(
            $"CREATE TABLE made(x);\n{Imported} made in 1 request\n{Imported} new in 1 request\nBOTH\n   2\n"
                + $"{Imported} kept in 1 request\nLAST\n   1\n",
            run.Out
        );
        Assert.Contains("this command can't run inside a transaction", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failed_import_reports_how_many_rows_it_kept()
    {
        await StartAsync(1);
        await File.WriteAllTextAsync(Path.Join(_root, "short.csv"), "x\n1\n2\n2\n", _bound.Token);
        await File.WriteAllLinesAsync(
            Path.Join(_root, "long.csv"),
            ["x", .. Enumerable.Range(1, 2001).Select(static x => $"{x}"), "1"],
            _bound.Token
        );

        GraftCommand run = await GraftCommand.RunAsync(
            $"""
            .bail off
            CREATE TABLE t(x INTEGER PRIMARY KEY);
            BEGIN;
            .import {_root}/short.csv t
            SELECT count(*) AS n FROM t;
            .import {_root}/long.csv t
            SELECT count(*) AS n FROM t;
            COMMIT;
            """,
            ["sql", "-c", _addresses[0]],
            _bound.Token
        );

        Assert.Equal("N\n0\n   N\n2000\n", run.Out);
        Assert.Contains("line 4: UNIQUE constraint failed: t.x", run.Error, StringComparison.Ordinal);
        Assert.Contains("the open transaction contains 0 rows from the file", run.Error, StringComparison.Ordinal);
        Assert.Contains("the open transaction contains 2,000 rows from the file", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_loss_of_a_transactions_node_is_reported()
    {
        await StartAsync(3);
        string kill =
            $"for a in {string.Join(' ', _addresses)}; do "
            + "[ \"$(curl -s \"http://$a/status?key=store.transactions.open\")\" = 1 ] "
            + "&& kill -9 $(curl -s \"http://$a/status?key=os.pid\"); done; true";

        GraftCommand run = await GraftCommand.RunAsync(
            $"""
            .bail off
            BEGIN;
            SELECT 1 AS a;
            .shell {kill}
            SELECT 2 AS b;
            ROLLBACK;
            SELECT 3 AS c;
            """,
            ["sql", "-c", string.Join(',', _addresses), "--timeout", "15s"],
            _bound.Token
        );

        Assert.Equal("A\n1\nC\n3\n", run.Out);
        Assert.Contains("the node that holds the transaction is unreachable", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("lead", run.Error, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess node in _nodes)
        {
            await node.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private async Task StartAsync(int count)
    {
        for (int i = 0; i < count; i++)
        {
            string[] how = i == 0 ? ["--bootstrap"] : ["-c", _addresses[0]];
            ExampleProcess node = ExampleProcess.Start(
                GraftCommand.Project,
                ["start", "127.0.0.1:0", "--data", Path.Join(_root, $"n{i}"), "--tied", "--json", .. how]
            );
            _nodes.Add(node);
            _addresses.Add((await node.ReadAsync("\"address\":\"", _bound.Token)).Split('"')[0]);
        }
    }
}
