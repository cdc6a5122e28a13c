using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>The application's data keeps its quorum when machines are removed or demoted.</summary>
[Trait("Tier", "All")]
public sealed class ShrinkingTests : IAsyncDisposable
{
    // Counts its starts in the database. After SIGTERM, it keeps running for as long as the file "hold" exists.
    private const string Application = """
        import os, signal, sqlite3, time
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        db = sqlite3.connect("a.db", isolation_level=None)
        db.execute("create table if not exists starts(n)")
        print("committed start", db.execute("insert into starts values (1)").lastrowid, flush=True)
        signal.sigwait([signal.SIGTERM])
        while os.path.exists("hold"): time.sleep(0.01)
        """;

    private const string Write = """
        import sqlite3
        print(sqlite3.connect("a.db", isolation_level=None).execute("insert into starts values (1)").lastrowid > 1)
        """;

    private readonly GraftNodes _commands = new();
    private readonly string[] _nodes = [.. Enumerable.Range(0, 3).Select(static _ => $"{FreePorts.Reserve()}")];
    private readonly List<ProgramMachine> _machines = [];

    public async ValueTask DisposeAsync()
    {
        foreach (ProgramMachine machine in _machines)
        {
            TestContext.Current.TestOutputHelper?.WriteLine(machine.Said);
            await machine.DisposeAsync();
        }

        await _commands.DisposeAsync();
    }

    [Theory]
    [InlineData("remove", true)]
    [InlineData("remove", false)]
    [InlineData("demote", false)]
    public async Task The_last_voter_keeps_the_data_and_can_commit(string verb, bool keepsLeader)
    {
        int last = (await StartAsync() + (keepsLeader ? 0 : 1)) % 3;
        int[] leaving = [(last + 1) % 3, (last + 2) % 3];

        foreach (int node in leaving)
        {
            // The application outlasts the change of the default group.
            string hold = Path.Join(_machines[node].Directory, "hold");
            await File.WriteAllTextAsync(hold, "", _commands.Bound);
            Task change = ChangeAsync(verb, node, last);
            await Poll.UntilAsync(async () => change.IsCompleted || await HasLostVoteAsync(node, last));
            File.Delete(hold);
            await change;
        }

        foreach (int node in leaving)
        {
            // A node that misses the request to stop becomes idle instead.
            await (
                verb == "remove"
                    ? Poll.UntilAsync(() => Logged(node, "can be deleted") || Logged(node, "is now idle"))
                    : _commands.UntilAsync(0, "status", "--check", "-c", _nodes[last])
            );
            await _machines[node].DisposeAsync();
        }

        await AssertWritableAsync(last);
    }

    [Fact]
    public async Task A_removed_node_that_crashes_while_its_vote_is_needed_can_be_restarted()
    {
        int leader = await StartAsync();
        int last = (leader + 1) % 3;
        await ChangeAsync("remove", (leader + 2) % 3, last);
        await File.WriteAllTextAsync(Path.Join(_machines[leader].Directory, "hold"), "", _commands.Bound);

        await ChangeAsync("remove", leader, last, "--timeout", "3s");
        await _machines[leader].DisposeAsync();
        _machines[leader].Start();

        await AssertWritableAsync(last);
    }

    private async Task AssertWritableAsync(int node)
    {
        await _commands.UntilAsync(0, "status", "--check", "-c", _nodes[node]);
        GraftCommand write = await GraftCommand.RunAsync(
            "",
            ["exec", "--data", "data", "--", "python3", "-c", Write],
            _commands.Bound,
            _machines[node].Directory
        );
        Assert.Equal((0, "True\n"), (write.Code, write.Out));
    }

    private async Task<bool> HasLostVoteAsync(int node, int seed)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.Timeout = HangLimit.Duration;
        using HttpResponseMessage response = await http.GetAsync(
            new Uri($"http://{_nodes[seed]}/nodes"),
            _commands.Bound
        );
        string voters = await response.Content.ReadAsStringAsync(_commands.Bound);
        return response.IsSuccessStatusCode && !voters.Contains(_nodes[node], StringComparison.Ordinal);
    }

    // Retries until the default group has the change, because an overloaded cluster may refuse it at first.
    private async Task ChangeAsync(string verb, int node, int seed, params string[] flags)
    {
        string[] typed = ["member", verb, _nodes[node], "--yes", "-c", _nodes[seed], .. flags];
        string alreadyChanged = verb == "remove" ? "is not a member" : "is not a voter";
        await Poll.UntilAsync(
            () => GraftCommand.RunAsync("", typed, _commands.Bound),
            ended => ended.Code == 0 || ended.Error.Contains(alreadyChanged, StringComparison.Ordinal)
        );
    }

    // Returns the machine that runs the application.
    private async Task<int> StartAsync()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        Array.ForEach(_nodes, Start);
        await Poll.UntilAsync(() => _machines.Exists(HasCommitted));
        await _commands.UntilAsync(0, "status", "--check", "-c", _nodes[0]);
        return _machines.FindIndex(HasCommitted);
    }

    private bool Logged(int node, string text) => _machines[node].Said.Contains(text, StringComparison.Ordinal);

    private static bool HasCommitted(ProgramMachine machine) =>
        machine.Said.Contains("committed start ", StringComparison.Ordinal);

    private void Start(string node)
    {
        _machines.Add(
            new ProgramMachine(
                Directory.CreateDirectory(_commands.PathOf($"machine{_machines.Count}")).FullName,
                [
                    .. $"run {node} -c {string.Join(',', _nodes)} --data data --database a.db -- python3 -c".Split(' '),
                    Application,
                ]
            )
        );
        _machines[^1].Start();
    }
}
