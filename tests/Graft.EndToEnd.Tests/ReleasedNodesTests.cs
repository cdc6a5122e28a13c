using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Sqlite;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Compares this build with nodes built from <see cref="Settings.ReleasedCommit"/>, and upgrades a cluster of them.
/// </summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
[Trait("Uses", "Release")]
public sealed class ReleasedNodesTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string SqliteTests = "Graft.Sqlite.Tests";
    private const int NewestRules = 8;

    private readonly GraftNodes _nodes = new();
    private readonly HttpClient _http = new() { Timeout = HangLimit.Duration };

    private static bool ReleaseHasNamedDatabases =>
        Settings.ReleasedCommit is not ("57ae7eb5" or "782ee02e" or "ac1acd65" or "214203b2");

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _nodes.DisposeAsync();
    }

    [Fact]
    [Trait("Needs", "released-tests")]
    public async Task Both_builds_produce_the_same_results_steps_and_rows_under_the_released_rules()
    {
        string then = Prepared.PathOf($"released-tests-{Settings.ReleasedCommit}");
        string now = ExampleProcess.PathOf(SqliteTests);
        string drawn = _nodes.PathOf("drawn");
        await RunTestAsync(now, "DrawnCommands", "GRAFT_DRAWN_COMMANDS", drawn);
        string[] lines = await File.ReadAllLinesAsync(drawn, _nodes.Bound);
        string[] commands = [.. lines.Where(static line => line.Length > 0)];

        string[] before = await DecideAsync(then, drawn, "before");
        string[] after = await DecideAsync(now, drawn, "after");

        output.WriteLine($"{commands.Length} commands");
        Assert.Equal(commands.Length, before.Length);
        string[] differences =
        [
            .. commands
                .Index()
                .Where(each => before[each.Index] != after[each.Index])
                .Select(each =>
                    $"{Encoding.UTF8.GetString(Convert.FromHexString(each.Item))}\n"
                    + $"  then: {before[each.Index]}\n  now:  {after[each.Index]}"
                ),
        ];
        Assert.True(differences.Length == 0, string.Join('\n', differences.Take(20)));
    }

    /// <summary>Releases before 0.3.0 ignore the replication mode, and always replicate statements.</summary>
    [Theory]
    [InlineData("effects")]
    [InlineData("statements")]
    [Trait("Needs", "released-cli")]
    public async Task A_cluster_is_upgraded_node_by_node_under_load_and_all_nodes_have_the_same_rows(string mode)
    {
        _nodes.Environment = [("GRAFT_REPLICATION", mode)];
        _nodes.Program = Prepared.PathOf($"released-cli-{Settings.ReleasedCommit}");
        await _nodes.StartAsync(3);
        await ExecuteAsync(ScriptDraws.Schema);
        await ExecuteAsync("CREATE TABLE writes(id INTEGER PRIMARY KEY, client INTEGER, number INTEGER)");
        await ExecuteAsync("CREATE TABLE shell_writes(id INTEGER PRIMARY KEY)");
        string released = _nodes.Program;
        await RunTransactionsAsync(GraftCommand.Program);
        _nodes.Program = GraftCommand.Project;
        var random = new SeededRandom(Settings.ChaosSeed);
        var writers = new List<HttpWriter>();

        for (int upgraded = 0; upgraded <= _nodes.Addresses.Count; upgraded++)
        {
            writers.AddRange(await WriteAsync(random, firstClient: writers.Count, upgraded));
            string[] dumps = await Task.WhenAll(_nodes.Addresses.Select(DumpAsync));
            Assert.All(dumps, dump => Assert.Equal(dumps[0], dump));
            output.WriteLine($"{upgraded} upgraded: {writers.Sum(static each => each.Done)} writes done");
            if (upgraded == _nodes.Addresses.Count - 2)
            {
                await (ReleaseHasNamedDatabases ? CreateDatabaseAsync() : AssertNoDatabaseCanBeCreatedAsync());
            }
        }

        ILookup<int, (long Number, long Id)> rows = await ReadWritesAsync();
        string[] findings =
        [
            .. writers
                .Index()
                .SelectMany(each =>
                    each.Item.Compare(rows[each.Index].ToLookup(static row => row.Number, static row => row.Id))
                ),
        ];
        Assert.True(findings.Length == 0, string.Join('\n', findings));
        await Poll.UntilAsync(
            () => _http.GetStringAsync(UrlOf(_nodes.Addresses[0], "status"), _nodes.Bound),
            status => status.Contains($"\"sql_rules\":{NewestRules}", StringComparison.Ordinal)
        );
        await RunTransactionsAsync(released);
        if (ReleaseHasNamedDatabases)
        {
            await AssertDatabaseSurvivedAsync();
        }

        await _nodes.ExpectAsync(0, "database", "create", "shop", "-c", _nodes.Addresses[0]);
        await _nodes.ExpectAsync(
            0,
            "command",
            "CREATE TABLE writes(a)",
            "--database",
            "shop",
            "-c",
            _nodes.Addresses[^1]
        );

        writers.ForEach(static writer => writer.Dispose());
    }

    // Runs random statements and tracked inserts while the next node is replaced. The leader is replaced last.
    private async Task<HttpWriter[]> WriteAsync(SeededRandom random, int firstClient, int upgraded)
    {
        Uri[] servers = [.. _nodes.Addresses.Select(static address => new Uri($"http://{address}"))];
        HttpWriter[] clients =
        [
            .. Enumerable
                .Range(firstClient, 4)
                .Select(id => new HttpWriter(id, servers, hasKeys: id % 2 == 0, random.Fork(), longest: 2000)),
        ];
        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll(
            clients.Select(client => Task.Run(() => client.RunAsync(stop.Token, _nodes.Bound), _nodes.Bound))
        );
        for (int script = 0; script < 5; script++)
        {
            if (script == 2 && upgraded < _nodes.Addresses.Count)
            {
                await ReplaceAsync(upgraded);
            }

            foreach (SqlRequest request in new ScriptDraws(random.Fork()).Script().Skip(1))
            {
                await ExecuteAsync([.. request.Statements.Select(static statement => statement.Sql)]);
            }
        }

        await stop.CancelAsync();
        await writing;
        return clients;
    }

    // Runs interactive transactions with the native client of one version against the servers of the other.
    private async Task RunTransactionsAsync(string program)
    {
        // The shells of older releases have no interactive transactions with the write lock.
        if (Settings.ReleasedCommit is "57ae7eb5" or "782ee02e" or "ac1acd65")
        {
            return;
        }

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

    // Only the last node runs the release. It must not serve the default database instead of a named one.
    private async Task AssertNoDatabaseCanBeCreatedAsync()
    {
        GraftCommand early = await _nodes.ExpectAsync(6, "database", "create", "shop", "-c", _nodes.Addresses[0]);
        Assert.Contains("upgrade", early.Error, StringComparison.OrdinalIgnoreCase);
        await _nodes.ExpectAsync(6, "command", "DELETE FROM writes", "--database", "shop", "-c", _nodes.Addresses[^1]);
    }

    // Only the last node runs the release. It must replicate and serve a database that a newer node has created.
    private async Task CreateDatabaseAsync()
    {
        const string Create = "CREATE TABLE notes(body); INSERT INTO notes VALUES ('mixed')";
        await _nodes.ExpectAsync(0, "database", "create", "early", "-c", _nodes.Addresses[0]);
        await _nodes.ExpectAsync(0, "command", Create, "--database", "early", "-c", _nodes.Addresses[^1]);
    }

    private async Task AssertDatabaseSurvivedAsync()
    {
        foreach (string address in _nodes.Addresses)
        {
            Uri query = UrlOf(address, "dev/early/db/query?level=linearizable&timeout=30s&q=SELECT%20*%20FROM%20notes");
            Assert.Contains("[[\"mixed\"]]", await _http.GetStringAsync(query, _nodes.Bound), StringComparison.Ordinal);
        }
    }

    private async Task ReplaceAsync(int at)
    {
        await _nodes[at].StopAsync(_nodes.Bound);
        await _nodes.RestartAsync(at);
    }

    private async Task<string[]> DecideAsync(string program, string drawn, string name)
    {
        string path = _nodes.PathOf(name);
        File.Copy(drawn, path);
        await RunTestAsync(program, "DecidedCommands", "GRAFT_DECIDED_COMMANDS", path);
        return await File.ReadAllLinesAsync(path + ".decided", _nodes.Bound);
    }

    private Task RunTestAsync(string program, string test, string variable, string value) =>
        ExternalCommand.AssertSucceedsAsync(
            "env",
            [
                $"{variable}={value}",
                $"GRAFT_SQL_SCRIPTS={Settings.Scripts}",
                "GRAFT_TEST_REPLICATION=statements",
                "dotnet",
                program,
                "--filter-class",
                $"*{test}",
            ],
            _nodes.Bound
        );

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

    private async Task<ILookup<int, (long Number, long Id)>> ReadWritesAsync()
    {
        const string Query =
            "db/query?level=linearizable&max_rows=10000000&max_bytes=67108864"
            + "&q=SELECT%20id,client,number%20FROM%20writes";
        using JsonDocument table = JsonDocument.Parse(
            await _http.GetStringAsync(UrlOf(_nodes.Addresses[0], Query), _nodes.Bound)
        );
        return table
            .RootElement.GetProperty("results")[0]
            .GetProperty("values")
            .EnumerateArray()
            .ToLookup(static row => row[1].GetInt32(), static row => (row[2].GetInt64(), row[0].GetInt64()));
    }

    private static Uri UrlOf(string address, string path) => new($"http://{address}/{path}");
}
