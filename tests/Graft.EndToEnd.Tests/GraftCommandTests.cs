using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Tests behavior of the graft command and its processes that the transcripts in Sessions/ cannot cover.
/// </summary>
public sealed class GraftCommandTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly List<ExampleProcess> _nodes = [];
    private readonly List<string> _addresses = [];
    private readonly string _root = Directory.CreateTempSubdirectory("graft-command-").FullName;

    private CancellationToken Bound => _bound.Token;

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_removed_node_exits_cleanly()
    {
        await StartAsync(2);

        await ExpectAsync(0, "stop", _addresses[1], "-c", _addresses[0]);

        await _nodes[1].AssertEndedAsync(0, Bound);
    }

    [Fact]
    public async Task A_script_is_run_to_its_first_error_and_a_transaction_is_sent_as_a_whole()
    {
        await StartAsync(1);
        string peer = _addresses[0];
        GraftCommand run = await ExpectAsync(
            0,
            ["sql", "-c", peer],
            """
            CREATE TABLE t(x);
            CREATE TRIGGER twice AFTER INSERT ON t WHEN new.x < 10 BEGIN
              INSERT INTO t VALUES (new.x + 10);
            END;
            BEGIN; INSERT INTO t VALUES (1);
            INSERT INTO t VALUES (2); COMMIT;
            BEGIN; INSERT INTO t VALUES (3); ROLLBACK;
            .mode csv
            WITH n AS (SELECT x FROM t) SELECT count(*) AS n, sum(x) AS s FROM n;
            .tables
            SELECT max(x) AS m FROM t
            """
        );
        Assert.Equal("n,s\r\n4,26\r\ntype,name\r\ntable,t\r\nm\r\n12\r\n", run.Out);

        GraftCommand stopped = await ExpectAsync(
            7,
            ["sql", "-c", peer],
            "SELECT 1 AS a;\nSELECT nope;\nSELECT 2 AS b;\n"
        );
        Assert.Equal("A\n1\n", stopped.Out);
        Assert.Contains("no such column: nope", stopped.Error, StringComparison.Ordinal);

        GraftCommand on = await ExpectAsync(7, ["sql", "-c", peer], ".bail off\nSELECT nope;\nSELECT 2 AS b;\n");
        Assert.Equal("B\n2\n", on.Out);
        Assert.Equal(
            "[{\"x\":1}]\n",
            (await ExpectAsync(0, "sql", "--mode", "json", "SELECT x FROM t WHERE x = 1", "-c", peer)).Out
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_unreachable_cluster_is_exit_code_3_and_a_port_in_use_is_reported()
    {
        await StartAsync(1);
        string data = Path.Join(_root, "second");

        GraftCommand taken = await ExpectAsync(1, "start", _addresses[0], "--bootstrap", "--data", data);
        Assert.Contains("the node failed to start", taken.Error, StringComparison.Ordinal);

        await _nodes[0].StopAsync(Bound);
        GraftCommand nobody = await ExpectAsync(3, "query", "SELECT 1", "-c", _addresses[0], "--timeout", "500ms");
        Assert.Contains($"tried {_addresses[0]}", nobody.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Another_users_data_directory_is_rejected_without_a_stack_trace()
    {
        Assert.SkipUnless(
            Environment.IsPrivilegedProcess && File.Exists("/usr/bin/setpriv"),
            "Only root can start a node as another user."
        );
        string data = Path.Join(_root, "foreign");
        string start =
            "setpriv --reuid=65534 --regid=65534 --clear-groups env HOME=/nonexistent GRAFT_CONFIG=none "
            + $"{GraftCommand.InShell} start 127.0.0.1:0 --data '{data}'";

        using var session = new PageSession();

        string said = await session.RunAsync(
            "bash",
            $"cd /; chmod 755 '{_root}'; mkdir -m 700 '{data}'; : >'{data}/identity'; {start} 2>&1; echo code $?; "
                + $"chmod 755 '{data}'; chmod 600 '{data}/identity'; {start} 2>&1; echo code $?",
            Bound
        );

        Assert.Equal(2, said.Split("a node must run as the user that owns its data directory").Length - 1);
        Assert.Equal(2, said.Split("code 6\n").Length - 1);
        Assert.DoesNotContain("   at ", said, StringComparison.Ordinal);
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
        for (int i = 1; i <= count; i++)
        {
            string[] how = i == 1 ? ["--bootstrap"] : ["-c", _addresses[0]];
            ExampleProcess node = ExampleProcess.Start(
                GraftCommand.Project,
                ["start", "127.0.0.1:0", "--data", Path.Join(_root, $"n{i}"), "--tied", "--json", .. how]
            );
            _nodes.Add(node);
            _addresses.Add((await node.ReadAsync("\"address\":\"", Bound)).Split('"')[0]);
        }
    }

    private Task<GraftCommand> ExpectAsync(int code, params string[] typed) => ExpectAsync(code, typed, "");

    private async Task<GraftCommand> ExpectAsync(int code, string[] typed, string input)
    {
        GraftCommand ended = await GraftCommand.RunAsync(input, typed, Bound, expectedCode: code);
        Assert.True(
            ended.Code == code,
            $"graft {string.Join(' ', typed)} ended with {ended.Code}, not {code}:\n{ended.Out}{ended.Error}\n"
                + $"{string.Join('\n', _nodes.Select(node => node.Said))}"
        );
        return ended;
    }
}
