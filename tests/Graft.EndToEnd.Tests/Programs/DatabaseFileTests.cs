using System.Diagnostics;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary><c>graft run</c> loses no data that is only in a file on one machine.</summary>
[Trait("Tier", "All")]
public sealed class DatabaseFileTests : IAsyncDisposable
{
    // Runs SQL on a file, and exits without closing it: as after a crash, the commits stay in the WAL.
    private const string Sql = """
        import os, sqlite3, sys
        c = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=60)
        c.execute("pragma journal_mode=wal")
        print([c.execute(each).fetchall() for each in sys.argv[2].split(";")][-1], flush=True)
        os._exit(0)
        """;

    private const string Count = "select count(*) from t";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-database-files-").FullName;
    private readonly Dictionary<int, ProgramMachine> _machines = [];
    private readonly CancellationTokenSource _bound = HangLimit.Start();

    private string[] _nodes = [];
    private string[] _options = [];

    public async ValueTask DisposeAsync()
    {
        foreach (ProgramMachine machine in _machines.Values)
        {
            await machine.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public async Task A_commit_made_after_a_crash_is_moved_aside_with_its_WAL_and_reported()
    {
        Begin(machines: 1);
        await RestartAsync(0, "a.db");
        await ExecuteAsync("a.db", "create table t(n); insert into t values(randomblob(20000))");
        await _machines[0].DisposeAsync();
        await RunWithoutGraftAsync(0, "a.db", "insert into t values(2)");

        await RestartAsync(0, "a.db");

        Assert.Equal("[(1,)]", await ExecuteAsync("a.db", Count));
        Assert.Contains("a.db.not-replicated", _machines[0].Said, StringComparison.Ordinal);
        Assert.Contains("1 file with data", await TypeAsync("status"), StringComparison.Ordinal);
        Assert.Contains("a.db.not-replicated", await TypeAsync("doctor"), StringComparison.Ordinal);
        Assert.Equal("[(2,)]", await RunWithoutGraftAsync(0, "a.db.not-replicated", Count));
    }

    [Fact]
    public async Task A_crash_and_a_failover_leave_no_copy()
    {
        Begin(machines: 3);
        await RunWithoutGraftAsync(0, "a.db", "create table t(n)");

        // The application never creates the second database, which must not block the failover.
        await RestartAllAsync("a.db", "unused.db");
        await ExecuteAsync("a.db", "insert into t values(randomblob(90000)); delete from t; vacuum");
        await _machines[0].DisposeAsync();
        await ExecuteAsync("a.db", "insert into t values(1)");

        await RestartAsync(0, "a.db", "unused.db");
        await Poll.UntilAsync(() => HasTextFile(0), () => _machines[0].Said);
        while (!_machines[0].Said.Contains("The program is started", StringComparison.Ordinal))
        {
            await TypeAsync("leader", _nodes[0]);
        }

        Assert.Equal("[(1,)]", await ExecuteAsync("a.db", Count));

        // Only the first start waits for every machine.
        await _machines[0].DisposeAsync();
        await Task.WhenAll(RestartAsync(1, "a.db", "unused.db"), RestartAsync(2, "a.db", "unused.db"));

        Assert.Equal("[(1,)]", await ExecuteAsync("a.db", Count));
        Assert.Empty(Directory.GetFiles(_root, "a.db.*-*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Different_databases_wait_for_a_choice_and_standbys_reject_commands_and_queries()
    {
        Begin(machines: 3);
        await RunWithoutGraftAsync(0, "a.db", "create table t(n)");
        await RunWithoutGraftAsync(1, "a.db", "create table t as select 1");
        await RestartAllAsync("a.db");
        foreach (string verb in (string[])["status", "doctor"])
        {
            string shown = await Poll.UntilAsync(
                () => TypeAsync(verb),
                static text => text.Contains("different databases", StringComparison.Ordinal)
            );
            Assert.Contains($"{_nodes[1]} has a.db (", shown, StringComparison.Ordinal);
            Assert.Contains($"{_nodes[2]} has no database", shown, StringComparison.Ordinal);
            Assert.Contains("--adopt", shown, StringComparison.Ordinal);
        }

        _options = ["--adopt"];
        await RestartAsync(1, "a.db");

        Assert.Equal("[(1,)]", await ExecuteAsync("a.db", Count));
        await Poll.UntilAsync(() => HasTextFile(0) && HasTextFile(2), () => _machines[0].Said);
        Assert.Equal("[(0,)]", await RunWithoutGraftAsync(0, "a.db.before-graft", Count));
        await Poll.UntilAsync(() => EchoAsync("--"), static ended => ended is { Code: 6, Out: "" });
        await Poll.UntilAsync(() => EchoAsync("-q", "--"), static ended => ended is { Code: 0, Out: "", Error: "" });

        Task<GraftCommand> EchoAsync(params string[] flags) =>
            GraftCommand.RunAsync("", ["exec", "--data", "data", .. flags, "echo", "ran"], _bound.Token, FolderOf(2));
    }

    [Fact]
    public async Task Added_databases_are_adopted_from_the_machines_that_have_them()
    {
        Begin(machines: 3);
        await RestartAllAsync("a.db");
        await ExecuteAsync("a.db", "create table t(n)");
        await RunWithoutGraftAsync(1, "b.db", "create table t as select 1");
        await RunWithoutGraftAsync(2, "c.db", "create table t as select 1 union select 2");
        await _machines[2].DisposeAsync();

        await RestartAsync(0, "a.db", "b.db", "c.db");
        await RestartAsync(1, "a.db", "b.db", "c.db");
        await Poll.UntilAsync(async () =>
            (await TypeAsync("doctor")).Contains($"Waiting for {_nodes[2]}", StringComparison.Ordinal)
        );

        await RestartAsync(2, "a.db", "b.db", "c.db");

        Assert.Equal("[(1,)]", await ExecuteAsync("b.db", Count));
        Assert.Equal("[(2,)]", await ExecuteAsync("c.db", Count));
    }

    private void Begin(int machines)
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        _nodes = [.. Enumerable.Range(0, machines).Select(static _ => $"{FreePorts.Reserve()}")];
    }

    private string FolderOf(int machine) => Directory.CreateDirectory(Path.Join(_root, $"machine{machine}")).FullName;

    // A database has at least 512 bytes.
    private bool HasTextFile(int machine) =>
        new FileInfo(Path.Join(FolderOf(machine), "a.db")) is { Exists: true, Length: > 0 and < 512 };

    private Task RestartAllAsync(params string[] databases) =>
        Task.WhenAll(Enumerable.Range(0, _nodes.Length).Select(machine => RestartAsync(machine, databases)));

    private async Task RestartAsync(int machine, params string[] databases)
    {
        if (_machines.TryGetValue(machine, out ProgramMachine? old))
        {
            await old.DisposeAsync();
        }

        _machines[machine] = new ProgramMachine(
            FolderOf(machine),
            [
                "run",
                _nodes[machine],
                "-c",
                string.Join(',', _nodes),
                "--data",
                "data",
                .. _options,
                .. databases.SelectMany(static file => (string[])["--database", file]),
                "--",
                "sleep",
                "600",
            ]
        );
        _machines[machine].Start();
    }

    private async Task<string> TypeAsync(params string[] words)
    {
        GraftCommand ended = await GraftCommand.RunAsync(
            "",
            [.. words, "-c", string.Join(',', _nodes)],
            _bound.Token,
            _root
        );

        // Long lines are wrapped.
        return string.Join(' ', ended.Out.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }

    // Runs on the machine that runs the application. On the others, graft exec fails without output.
    private async Task<string> ExecuteAsync(string file, string sql)
    {
        for (int machine = 0; ; machine = (machine + 1) % _nodes.Length)
        {
            GraftCommand ended = await GraftCommand.RunAsync(
                "",
                ["exec", "--data", "data", "--", "python3", "-c", Sql, file, sql],
                _bound.Token,
                FolderOf(machine)
            );
            Assert.DoesNotContain("no such table", ended.Error, StringComparison.Ordinal);
            if (ended.Out.Length > 0)
            {
                return ended.Out.Trim();
            }
        }
    }

    private async Task<string> RunWithoutGraftAsync(int machine, string file, string sql)
    {
        using Process python = Process.Start(
            new ProcessStartInfo("python3", ["-c", Sql, file, sql])
            {
                WorkingDirectory = FolderOf(machine),
                RedirectStandardOutput = true,
                UseShellExecute = false,
            }
        )!;
        string output = await python.StandardOutput.ReadToEndAsync(_bound.Token);
        await python.WaitForExitAsync(_bound.Token);
        Assert.Equal(0, python.ExitCode);
        return output.Trim();
    }
}
