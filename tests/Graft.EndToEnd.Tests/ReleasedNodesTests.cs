using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Upgrades a cluster of the SQLite server from <see cref="Settings.ReleasedCommit"/>, and rolls it back, under load.
/// </summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
public sealed class ReleasedNodesTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int NewestRules = 8;

    private readonly GraftNodes _nodes = new(workload: TimeSpan.FromMinutes(3));
    private readonly HttpClient _http = new() { Timeout = HangLimit.Duration };
    private readonly SeededRandom _random = new(Settings.ChaosSeed);
    private readonly List<HttpWriter> _writers = [];
    private readonly List<TransactionWriter> _transactions = [];

    public async ValueTask DisposeAsync()
    {
        _writers.ForEach(static writer => writer.Dispose());
        _http.Dispose();
        await _nodes.DisposeAsync();
    }

    /// <summary>A cluster with statements refuses transactions until it has converted itself.</summary>
    [Theory]
    [InlineData("effects")]
    [InlineData("statements", Traits = ["Tier", "Long"])]
    [Trait("Needs", "released-cli")]
    public async Task No_write_is_lost_in_a_rollback_and_a_rolling_upgrade_under_load(string mode)
    {
        string released = Prepared.PathOf($"released-cli-{Settings.ReleasedCommit}");
        string current = GraftCommand.Project;
        bool hasEffects = mode is "effects";
        _nodes.Environment = [("GRAFT_REPLICATION", mode)];
        _nodes.Program = released;
        await _nodes.StartAsync(3);
        await ExecuteAsync(ScriptDraws.Schema);
        await ExecuteAsync("CREATE TABLE writes(id INTEGER PRIMARY KEY, client INTEGER, number INTEGER)");
        await ExecuteAsync("CREATE TABLE shell_writes(id INTEGER PRIMARY KEY)");
        await ExecuteAsync(TransactionWriter.Schema);
        _transactions.AddRange(_nodes.Addresses.Select(address => new TransactionWriter(_http, address)));
        await AssertModeAsync(mode, NewestRules - 1);
        if (hasEffects)
        {
            await RunTransactionsAsync(GraftCommand.Program);
        }

        string diagnosis = (await _nodes.ExpectAsync(0, "doctor", "-c", _nodes.Addresses[0])).Out;
        Assert.Contains("upgrade step \"HTTP and gRPC clients\"", diagnosis, StringComparison.Ordinal);
        Assert.DoesNotContain("couldn't read", diagnosis, StringComparison.Ordinal);

        // Two nodes are upgraded and rolled back. The new rules must then wait until both have been upgraded again.
        (int, string)[] steps = [(0, current), (1, current), (1, released), (0, released), (2, current), (1, current)];
        foreach ((int at, string program) in steps)
        {
            await ReplaceUnderLoadAsync(at, program, hasEffects);
            await AssertModeAsync(hasEffects ? mode : null, NewestRules - 1);
        }

        if (hasEffects)
        {
            await CreateDatabaseAsync("early");
        }

        await ReplaceUnderLoadAsync(0, current, hasEffects, async () =>
        {
            await AssertModeAsync("effects", NewestRules);
            await UntilCommittedAsync(_transactions);
        });

        await AssertNoWriteIsLostAsync();
        await RunTransactionsAsync(released);
        await CreateDatabaseAsync("late");
        await AssertDatabasesSurvivedAsync(hasEffects ? ["early", "late"] : ["late"]);
    }

    // Replaces a node and makes it the leader, while clients run random statements, tracked inserts and transactions.
    private async Task ReplaceUnderLoadAsync(int at, string program, bool awaitsCommits, Func<Task>? finish = null)
    {
        Uri[] servers = [.. _nodes.Addresses.Select(static address => new Uri($"http://{address}"))];
        HttpWriter[] clients =
        [
            .. Enumerable
                .Range(_writers.Count, 4)
                .Select(id => new HttpWriter(id, servers, hasKeys: id % 2 == 0, _random.Fork(), longest: 2000)),
        ];
        _writers.AddRange(clients);
        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll([
            .. clients.Select(client => Task.Run(() => client.RunAsync(stop.Token, _nodes.Bound), _nodes.Bound)),
            .. _transactions.Select(client => Task.Run(() => client.RunAsync(stop.Token, _nodes.Bound), _nodes.Bound)),
        ]);
        try
        {
            await RunScriptAsync();
            await _nodes[at].StopAsync(_nodes.Bound);
            await UntilCommittedAsync(_transactions.Where((_, node) => awaitsCommits && node != at));
            _nodes.Program = program;
            await _nodes.RestartAsync(at);
            await _nodes.MakeLeaderAsync(at);
            await RunScriptAsync();
            await (finish?.Invoke() ?? Task.CompletedTask);
            await UntilCommittedAsync(_transactions.Where(_ => awaitsCommits));
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }

        string[] dumps = await Task.WhenAll(_nodes.Addresses.Select(DumpAsync));
        Assert.All(dumps, dump => Assert.Equal(dumps[0], dump));
        output.WriteLine(
            $"Node {at} replaced: {_writers.Sum(static each => each.Done)} writes and "
                + $"{_transactions.Sum(static each => each.Commits)} transactions done"
        );
    }

    private static async Task UntilCommittedAsync(IEnumerable<TransactionWriter> clients)
    {
        foreach (TransactionWriter client in clients)
        {
            int before = client.Commits;
            await Poll.UntilAsync(() => client.Commits > before + 1, () => client.LastFailure);
        }
    }

    private async Task RunScriptAsync()
    {
        foreach (SqlRequest request in new ScriptDraws(_random.Fork()).Script().Skip(1))
        {
            await ExecuteAsync([.. request.Statements.Select(static statement => statement.Sql)]);
        }
    }

    // Waits until every node reports the rules, and the mode unless that is null.
    private async Task AssertModeAsync(string? mode, int rules)
    {
        foreach (string address in _nodes.Addresses)
        {
            await Poll.UntilAsync(
                () => _http.GetStringAsync(UrlOf(address, "status"), _nodes.Bound),
                status =>
                    status.Contains($"\"sql_rules\":{rules}", StringComparison.Ordinal)
                    && status.Contains($"\"replication\":\"{mode}", StringComparison.Ordinal),
                () => _nodes.Said
            );
        }
    }

    private async Task AssertNoWriteIsLostAsync()
    {
        ILookup<int, JsonElement> writes = (await QueryAsync("SELECT id, client, number FROM writes")).ToLookup(
            static row => row[1].GetInt32()
        );
        JsonElement[] transactions = await QueryAsync(TransactionWriter.Query);
        string[] findings =
        [
            .. _writers.SelectMany(
                (writer, id) =>
                    writer.Compare(
                        writes[id].ToLookup(static row => row[2].GetInt64(), static row => row[0].GetInt64())
                    )
            ),
            .. _transactions.SelectMany(client => client.Compare(transactions)),
        ];
        Assert.True(findings.Length == 0, string.Join('\n', findings));
        Assert.All(_writers.Chunk(4), step => Assert.NotEqual(0, step.Sum(static writer => writer.Done)));
    }

    // Runs interactive transactions with the native client of one version against the servers of the other.
    private async Task RunTransactionsAsync(string program)
    {
        const string Count = "SELECT count(*) FROM shell_writes;";
        const string Body = $"{Count}\nINSERT INTO shell_writes DEFAULT VALUES;\n{Count}\nCOMMIT;";
        GraftCommand shell = await GraftCommand.RunAsync(
            $"DELETE FROM shell_writes;\nBEGIN IMMEDIATE;\n{Body}\nBEGIN;\n{Body}\n{Count}\n",
            ["sql", "-c", _nodes.Addresses[0], "--timeout", HangLimit.Argument],
            _nodes.Bound,
            program: program
        );

        Assert.True(shell.Code == 0, shell.Error);
        Assert.Equal("01122", string.Concat(shell.Out.Where(char.IsAsciiDigit)));
    }

    // During the upgrade, the first node still runs the release. It must serve a database that a newer node created.
    private async Task CreateDatabaseAsync(string name)
    {
        string create = $"CREATE TABLE notes(body); INSERT INTO notes VALUES ('{name}')";
        await _nodes.ExpectAsync(0, "database", "create", name, "-c", _nodes.Addresses[^1]);
        await _nodes.ExpectAsync(0, "command", create, "--database", name, "-c", _nodes.Addresses[0]);
    }

    private async Task AssertDatabasesSurvivedAsync(string[] names)
    {
        const string Query = "db/query?level=linearizable&timeout=30s&q=SELECT%20*%20FROM%20notes";
        foreach (string address in _nodes.Addresses)
        {
            foreach (string name in names)
            {
                string rows = await _http.GetStringAsync(UrlOf(address, $"dev/{name}/{Query}"), _nodes.Bound);
                Assert.Contains($"[[\"{name}\"]]", rows, StringComparison.Ordinal);
            }
        }
    }

    // The results of the statements don't matter here, only that all nodes agree.
    private async Task ExecuteAsync(params string[] statements)
    {
        string body = JsonSerializer.Serialize(statements);
        for (int i = 0; ; i++)
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            try
            {
                string address = _nodes.Addresses[i % _nodes.Addresses.Count];
                using HttpResponseMessage answer = await _http.PostAsync(
                    UrlOf(address, "db/execute?timeout=20s"),
                    content,
                    _nodes.Bound
                );
                return;
            }
            catch (HttpRequestException)
            {
                // This node is being replaced.
            }
        }
    }

    // The linearizable query makes the node apply all earlier writes first.
    private async Task<string> DumpAsync(string address)
    {
        const string Query = "db/query?level=linearizable&timeout=30s&q=SELECT%201";
        await _http.GetStringAsync(UrlOf(address, Query), _nodes.Bound);
        return await _http.GetStringAsync(UrlOf(address, "db/backup?fmt=sql&noleader"), _nodes.Bound);
    }

    private async Task<JsonElement[]> QueryAsync(string sql)
    {
        string query =
            $"db/query?level=linearizable&max_rows=10000000&max_bytes=67108864&q={Uri.EscapeDataString(sql)}";
        JsonElement table = JsonElement.Parse(
            await _http.GetStringAsync(UrlOf(_nodes.Addresses[0], query), _nodes.Bound)
        );
        return [.. table.GetProperty("results")[0].GetProperty("values").EnumerateArray()];
    }

    private static Uri UrlOf(string address, string path) => new($"http://{address}/{path}");
}
