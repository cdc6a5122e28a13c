using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Testing;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Goes through the table of routes, so that no route can ignore an option.</summary>
public sealed class RouteOptionsTests(SecuredServer cluster) : IClassFixture<SecuredServer>
{
    private const string Select = """["SELECT 1"]""";
    private const string Write = """["CREATE TABLE IF NOT EXISTS t(a)"]""";

    // The requests that make a handler read all of its options. An empty request is enough for the other routes.
    private static readonly (string Operation, string Query, string Body)[] Samples =
    [
        ("POST /db/execute", "", Write),
        ("POST /db/execute", "queue&wait", Write),
        ("POST /db/execute", "tx=begin&commit", Write),
        ("GET /db/query", "q=SELECT+1&level=linearizable", ""),
        ("GET /db/query", "q=SELECT+1&tx=TX&commit", ""),
        ("POST /db/query", "level=linearizable", Select),
        ("POST /db/query", "tx=begin&commit", Select),
        ("POST /db/request", "level=linearizable", Select),
        ("POST /db/request", "", Write),
        ("POST /db/request", "tx=begin&commit", Write),
        ("POST /db/load", "", "CREATE TABLE IF NOT EXISTS t(a);"),
        ("POST /boot", "", "DATABASE"),
        ("POST /db/sql", "", Select),
        ("GET /db/backup", "", ""),
        ("GET /db/backup", "fmt=sql", ""),
        ("POST /api/v1/transactions", "readonly", ""),
        ("GET /api/v1/outcome", "entry=1.1", ""),
        ("POST /api/v1/members", "dry_run", """{"remove":["n1"]}"""),
        ("POST /api/v1/replication", "dry_run", """{"mode":"effects"}"""),
        ("DELETE /api/v1/databases", "name=shop", ""),
        ("POST /api/v1/databases/execute", "", """{"sql":"CREATE TABLE IF NOT EXISTS t(a)"}"""),
        ("POST /api/v1/webhooks/resume", "now", ""),
        ("POST /api/v1/webhooks/resume", "", ""),
    ];

    private GraftServer Server => cluster.First.Server;

    [Fact]
    public async Task Every_route_refuses_unknown_options_and_invalid_values_before_it_runs()
    {
        await cluster.SetAsync("root", "admin");
        LogIndex applied = Server.Node.Group().Applied;
        List<string> wrong = [];

        foreach ((Route route, string method) in OperationsOf([.. Server.Routes, .. Server.Calls]))
        {
            string body = SamplesOf(route, method).First().Body;
            foreach ((string query, string error) in MistakesFor(route.OptionsOf(method)))
            {
                string answer = await AskAsync(method, $"{route.Path}?{query}", body, SecuredServer.Basic("root"));
                if (
                    !answer.StartsWith("400 ", StringComparison.Ordinal)
                    || !answer.Contains(error, StringComparison.Ordinal)
                )
                {
                    wrong.Add($"{method} {route.Path}?{query}: {answer}");
                }
            }
        }

        Assert.Empty(wrong);
        Assert.Equal(applied, Server.Node.Group().Applied);
    }

    [Fact]
    public async Task A_stranger_gets_the_login_error_instead_of_the_options_of_a_route()
    {
        List<string> wrong = [];

        foreach ((Route route, string method) in OperationsOf(Server.Routes))
        {
            string answer = await AskAsync(method, $"{route.Path}?nonsense", "");
            bool isPublic = route.NeedsOf(method) == RequiredPermission.Nothing && !route.Authenticates;
            if (!answer.StartsWith(isPublic ? "400 " : "401 ", StringComparison.Ordinal))
            {
                wrong.Add($"{method} {route.Path}: {answer}");
            }
        }

        Assert.Empty(wrong);
    }

    // Reading an undeclared option throws, so this test also fails if a table lacks an option.
    [Fact]
    [Trait("Tier", "All")]
    public async Task Every_handler_reads_exactly_the_options_that_its_route_declares()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        List<string> wrong = [];

        foreach ((Route route, string method) in OperationsOf(server.Server.Routes))
        {
            // The pipeline reads the common options.
            QueryOption[] own =
            [
                .. route.OptionsOf(method).Options.Where(static each => OptionTable.Default.PositionOf(each.Name) < 0),
            ];
            HashSet<QueryOption> read = [];
            foreach ((string query, string body) in SamplesOf(route, method))
            {
                read.UnionWith(await RunAsync(server, route, method, query, body));
            }

            wrong.AddRange(
                from option in own
                where read.Contains(option) == option.IsIgnored
                select $"{method} {route.Path} {(option.IsIgnored ? "reads" : "ignores")} {option.Name}"
            );
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task A_flag_that_is_false_is_off()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a UNIQUE)"]""");
        const string Twice = """["INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(1)"]""";

        string answer = await server.Client.PostAsync("/db/execute?queue=false&transaction=false&pretty=0", Twice);

        Assert.Matches("""^200 \{"results":\[.*UNIQUE constraint failed: t.a"\}\]\}$""", answer);
        string rows = await server.Client.GetAsync("/db/query?q=SELECT+a+FROM+t");
        Assert.Contains("\"values\":[[1]]", rows, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_asks_for_error_v2_finds_a_failure_there()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        const string Body = """["CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES(1), (1)"]""";

        string answer = await server.Client.PostAsync("/db/execute?errors=v2", Body);

        Assert.Contains(
            """
            "error_v2":{"message":"UNIQUE constraint failed: t.a","sqlite":{"code":19,"extended_code":2067}}
            """,
            answer,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_transaction_returns_its_index_on_request()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();

        using HttpResponseMessage response = await server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute?tx=begin&commit&raft_index",
            Write
        );

        string body = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        string? index = HttpCaller.Header(response, DatabaseIndex.Header);
        Assert.Contains($"\"raft_index\":{index}}}", body, StringComparison.Ordinal);
    }

    // From the sources of rqlite's shell, gorqlite, pyrqlite, rqlite-go-http, rqlite-java-http and rqlite-js.
    [Theory]
    [InlineData("POST /db/execute", "timings&level=weak&transaction&queue")]
    [InlineData("POST /db/execute", "transaction&wait")]
    [InlineData("POST /db/execute", "atomic=true&transaction=true&pretty=false&timings=true&raft_index=true")]
    [InlineData("POST /db/execute", "db_timeout=2s&retries=3&redirect&noparse&norwrandom&norwtime&noleader")]
    [InlineData("POST /db/query", "timings&level=none&transaction")]
    [InlineData("POST /db/query", "level=NONE&freshness=1m0s&freshness_strict=true&linearizable_timeout=1s")]
    [InlineData("GET /db/query", "blob_array=&level=strong&q=SELECT+1&timings=&atomic=true")]
    [InlineData("POST /db/request", "timings&level=linearizable&transaction&associative=true&qualify_columns")]
    [InlineData("POST /db/request", "errors=v1&raft_index=true&blob_array=true")]
    [InlineData("POST /db/load", "redirect=true&timings&retries=1&timeout=1m&norwrandom&norwtime")]
    [InlineData("GET /db/backup", "fmt=delete&vacuum=true&compress=true&noleader=true&redirect=true")]
    [InlineData("GET /db/backup", "fmt=sql&tables=a%2Cb")]
    [InlineData("GET /status", "q[useLeader]=true&q%5BactiveHostIndex%5D=0")]
    [InlineData("GET /nodes", "nonvoters=true&ver=2&timeout=1s&pretty=true&retries=1")]
    [InlineData("GET /readyz", "sync=true&timeout=5s")]
    [InlineData("POST /leader", "wait=true")]
    [InlineData("POST /snapshot", "trailing_logs=0")]
    public void The_options_of_rqlite_clients_are_accepted(string operation, string query)
    {
        string[] parts = operation.Split(' ');
        OptionTable table = Server.Routes.First(each => each.Matches(parts[1])).OptionsOf(parts[0]);

        Assert.Null(QueryParameters.Parse(query, table).Refusal);
    }

    private static IEnumerable<(Route Route, string Method)> OperationsOf(IEnumerable<Route> routes) =>
        from route in routes
        from method in route.Methods.Split(", ")
        select (route, method);

    private static IEnumerable<(string Query, string Body)> SamplesOf(Route route, string method) =>
        Samples
            .Where(each => each.Operation == $"{method} {route.Path}")
            .Select(static each => (each.Query, each.Body))
            .DefaultIfEmpty(("", ""));

    private static IEnumerable<(string Query, string Error)> MistakesFor(OptionTable table)
    {
        yield return ("nonsense", "unknown option");
        yield return ("timeuot=1s", "did you mean timeout?");
        yield return ("pretty&pretty=false", "pretty is repeated");
        foreach (
            QueryOption option in table.Options.Where(static each =>
                each.Kind is not (OptionKind.Text or OptionKind.List)
            )
        )
        {
            yield return ($"{option.Name}=nonsense", $"{option.Name} ");
        }
    }

    // Calls a handler directly, and returns the options that it read.
    private static async Task<QueryOption[]> RunAsync(
        SqliteServer server,
        Route route,
        string method,
        string query,
        string body
    )
    {
        if (query.Contains("tx=TX", StringComparison.Ordinal))
        {
            using HttpResponseMessage begun = await server.Client.SendAsync(
                HttpMethod.Post,
                "/db/query?tx=begin",
                Select
            );
            query = query.Replace("TX", HttpCaller.Header(begun, "X-Graft-Transaction"), StringComparison.Ordinal);
        }

        byte[] bytes = Encoding.UTF8.GetBytes(body);
        if (body == "DATABASE")
        {
            using HttpResponseMessage backup = await server.Client.SendAsync(HttpMethod.Get, "/db/backup");
            bytes = await backup.Content.ReadAsByteArrayAsync(TestContext.Current.CancellationToken);
        }

        using var aborted = new CancellationTokenSource();
        using var input = new MemoryStream(bytes);
        var context = new DefaultHttpContext
        {
            Request =
            {
                Method = method,
                Path = route.Path,
                Body = input,
                ContentLength = bytes.Length,
            },
            RequestAborted = aborted.Token,
        };
        OptionTable table = route.OptionsOf(method);
        QueryParameters parameters = QueryParameters.Parse(query, table);
        Assert.Null(parameters.Refusal);
        var budget = new MemoryBudget(1 << 30);
        var options = new ServerOptions
        {
            Listen = new NodeAddress("127.0.0.1", 0),
            DefaultTimeout = HangLimit.Duration,
        };
        var pacer = new RequestPacer(1 << 30, TimeProvider.System);
        using var exchange = new RequestContext(context, parameters, options, budget, budget, pacer, null);
        exchange.Admit(Caller.Anybody);
        try
        {
            Task running = route.HandlerOf(method)!(exchange);

            // These streams are endless.
            if (route is { IsStream: true, IsBackup: false })
            {
                await Poll.UntilAsync(() =>
                    running.IsCompleted || !table.Options.Except(OptionTable.Common).Except(parameters.Read).Any()
                );
                await aborted.CancelAsync();
            }

            await running;
        }
        catch (Exception failure) when (failure is OperationCanceledException || Failures.IsKnown(failure))
        {
            // The request only has to get far enough to read the options.
        }

        return [.. parameters.Read];
    }

    private Task<string> AskAsync(string method, string path, string body, params (string, string)[] headers) =>
        cluster.First.Client.AskAsync(new HttpMethod(method), path, method == "POST" ? body : null, headers: headers);
}
