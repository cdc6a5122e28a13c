using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Server.Tests;

public sealed class GraftServerTests
{
    [Fact]
    public async Task Anonymous_and_plaintext_access_beyond_loopback_must_be_enabled_explicitly()
    {
        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(() =>
            TestServer.StartAsync(static options =>
            {
                options.Listen = new NodeAddress("0.0.0.0", 0);
                options.Advertised = new NodeAddress("node-1.example", 4001);
            })
        );
        Assert.Contains("AllowAnonymousBeyondLoopback", refused.Message, StringComparison.Ordinal);
        Assert.Contains("AllowNoTls", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wildcard_address_requires_an_advertised_address()
    {
        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(() =>
            TestServer.StartAsync(static options =>
                (options.Listen, options.AllowAnonymousBeyondLoopback) = (new NodeAddress("0.0.0.0", 0), true)
            )
        );

        Assert.Contains("Advertised", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Validation_reports_all_errors_at_once()
    {
        var options = new ServerOptions
        {
            RequestBytesMax = 0,
            DefaultTimeout = TimeSpan.Zero,
            HttpConnectionsMax = 0,
            QueueRequestsMax = 0,
            DrainTimeout = TimeSpan.FromSeconds(-1),
            Found = true,
        };
        options.Join.Add(new NodeAddress("a", 1));

        string message = Assert.Throws<ArgumentException>(() => options.Validate(hasDisk: false)).Message;

        foreach (
            string name in (string[])
                [
                    "DataDirectory",
                    "RequestBytesMax",
                    "DefaultTimeout",
                    "HttpConnectionsMax",
                    "QueueRequestsMax",
                    "DrainTimeout",
                    "Join",
                ]
        )
        {
            Assert.Contains(name, message, StringComparison.Ordinal);
        }
    }

    /// <summary>Fails if the server has an option in common with the node but does not pass it on.</summary>
    [Fact]
    public void Server_options_are_passed_to_the_node()
    {
        var options = new ServerOptions
        {
            DataDirectory = "d",
            Advertised = new NodeAddress("a", 1),
            Name = "n",
            SecretFile = "secret",
            Tls = new TlsOptions(),
            AllowAnonymousBeyondLoopback = true,
            AllowNoTls = true,
            Found = true,
            JoinAs = MemberKind.Learner,
            DefaultTimeout = TimeSpan.FromSeconds(1),
            OutagePatience = TimeSpan.FromSeconds(3),
            Listen = new NodeAddress("b", 2),
            ConfigureNode = static node => node.TrailingEntries = 5,
        };
        options.Join.Add(new NodeAddress("c", 3));

        NodeOptions node = options.ToNodeOptions(options.Listen);

        Assert.Equal(5ul, node.TrailingEntries);
        var usual = new ServerOptions();
        foreach (
            PropertyInfo both in typeof(NodeOptions)
                .GetProperties()
                .Where(static option => typeof(ServerOptions).GetProperty(option.Name) is not null)
        )
        {
            PropertyInfo ours = typeof(ServerOptions).GetProperty(both.Name)!;
            Assert.Equal(ours.GetValue(options), both.GetValue(node));
            Assert.NotEqual(ours.GetValue(usual), both.GetValue(node));
        }

        // One options object can start several servers, so changes to one node's options must not affect it.
        node.Join.Clear();
        Assert.Single(options.Join);
    }

    [Fact]
    public async Task A_port_that_is_taken_fails_the_start()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        int port = ((IPEndPoint)taken.LocalEndpoint).Port;

        await Assert.ThrowsAsync<IOException>(() =>
            TestServer.StartAsync(options => options.Listen = new NodeAddress("127.0.0.1", port))
        );
    }

    [Fact]
    public async Task A_body_that_is_too_long_is_refused()
    {
        await using TestServer server = await TestServer.StartAsync(static options => options.RequestBytesMax = 100);

        Assert.StartsWith(
            "413 ",
            await server.Client.PostAsync("/db/execute", new string(' ', 101)),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute", """["INSERT a"]"""),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Bodies_of_all_requests_share_a_limit_and_give_back_what_they_took()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
            (options.RequestBytesMax, options.RequestsBytesMax) = (100, 150)
        );
        var gate = new TaskCompletionSource();
        server.Database.Gate = gate.Task;
        Task<string> held = server.Client.PostAsync("/db/execute", """["INSERT a"]""".PadRight(90));
        await server.Database.Entered.Task;

        Assert.StartsWith(
            "503 requests in progress are using too much memory",
            await server.Client.PostAsync("/db/execute", """["INSERT b"]""".PadRight(90)),
            StringComparison.Ordinal
        );
        gate.SetResult();
        await held;

        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute", """["INSERT c"]""".PadRight(90)),
            StringComparison.Ordinal
        );
        Assert.Equal(["INSERT a", "INSERT c"], server.Machine.Applied);
    }

    /// <summary>Without a leader the queue does not drain, and accepts a thousand requests.</summary>
    [Fact]
    public async Task Queued_requests_count_against_the_memory_limit()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
            (options.RequestBytesMax, options.RequestsBytesMax) = (100, 250)
        );
        var gate = new TaskCompletionSource();
        server.Database.Gate = gate.Task;
        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""".PadRight(90)),
            StringComparison.Ordinal
        );
        await server.Database.Entered.Task;
        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute?queue", """["INSERT b"]""".PadRight(90)),
            StringComparison.Ordinal
        );

        Assert.StartsWith(
            "503 requests in progress are using too much memory",
            await server.Client.PostAsync("/db/execute?queue", """["INSERT c"]""".PadRight(90)),
            StringComparison.Ordinal
        );
        gate.SetResult();
        await server.Client.PostAsync("/db/execute?queue&wait", "[]");

        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute", """["INSERT d"]""".PadRight(90)),
            StringComparison.Ordinal
        );
        Assert.Equal(["INSERT a", "INSERT b", "INSERT d"], server.Machine.Applied);
    }

    [Fact]
    public async Task The_server_stops_when_its_node_is_removed_and_stopped()
    {
        await using TestServer stays = await TestServer.StartAsync(TestServer.BeCalm);
        TestServer goes = await TestServer.StartAsync(TestServer.BeCalm, stays);

        MembershipChange change = MembershipChange.None.Remove(goes.Server.Node.Id);
        await stays
            .Server.Node.Group()
            .Roster.ChangeAsync(
                new MembersRequest(change) { StopRemoved = true },
                default,
                TestContext.Current.CancellationToken
            );

        await goes.Server.Stopped;
        await goes.DisposeAsync();
    }

    [Fact]
    public async Task A_command_that_is_too_large_is_rejected()
    {
        await using TestServer server = await TestServer.StartAsync();

        Assert.StartsWith(
            "413 ",
            await server.Client.PostAsync("/db/execute", $"[\"INSERT {new string('a', 200 << 10)}\"]"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Allowed_hosts_and_origins_are_accepted()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
        {
            options.AllowedHosts.Add("db.example");
            options.AllowedOrigins.Add("https://admin.example");
        });

        using HttpResponseMessage answer = await server.Client.SendAsync(
            HttpMethod.Get,
            "/livez",
            headers: [("Host", "db.example:4001"), ("Origin", "https://admin.example")]
        );

        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        Assert.Equal("https://admin.example", HttpCaller.Header(answer, "Access-Control-Allow-Origin"));
    }

    /// <summary>A browser lets a page send and read only the headers that CORS lists.</summary>
    [Fact]
    public async Task Pages_that_are_allowed_may_write_safely_and_read_the_outcome()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
            options.AllowedOrigins.Add("https://admin.example")
        );

        using HttpResponseMessage asked = await server.Client.SendAsync(
            HttpMethod.Options,
            "/db/execute",
            headers: [("Origin", "https://admin.example")]
        );

        Assert.Equal("OPTIONS, GET, POST, DELETE", HttpCaller.Header(asked, "Access-Control-Allow-Methods"));
        Assert.Contains("Idempotency-Key", Names("Access-Control-Allow-Headers"));
        Assert.Contains("X-Graft-Outcome", Names("Access-Control-Expose-Headers"));

        string[] Names(string header) => HttpCaller.Header(asked, header)!.Split(", ");
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(HttpStatusCode.Forbidden, "/db/query?q=SELECT+x", "cross-site", "no-cors")]
    [InlineData(HttpStatusCode.Forbidden, "/db/query?q=SELECT+x", "cross-site", "navigate")]
    [InlineData(HttpStatusCode.Forbidden, "/db/query?q=SELECT+x", "same-site", "no-cors")]
    [InlineData(HttpStatusCode.Forbidden, "/status", "cross-site", "no-cors")]
    [InlineData(HttpStatusCode.Forbidden, "/api/v1/changes", "cross-site", "navigate")]
    [InlineData(HttpStatusCode.OK, "/status", "cross-site", "navigate")]
    [InlineData(HttpStatusCode.OK, "/db/query?q=SELECT+x", "same-origin", "cors")]
    [InlineData(HttpStatusCode.OK, "/db/query?q=SELECT+x", "none", "navigate")]
    public async Task Cross_site_browser_requests_for_data_are_rejected(
        HttpStatusCode expected,
        string path,
        string site,
        string mode
    )
    {
        await using TestServer server = await TestServer.StartAsync();

        using HttpResponseMessage answer = await server.Client.SendAsync(
            HttpMethod.Get,
            path,
            headers: [("Sec-Fetch-Site", site), ("Sec-Fetch-Mode", mode)]
        );

        Assert.Equal(expected, answer.StatusCode);
    }

    [Fact]
    public async Task Stopping_drains_active_requests_and_serves_new_ones_meanwhile()
    {
        TestServer server = await TestServer.StartAsync(static options =>
            options.DrainTimeout = TimeSpan.FromMinutes(10)
        );
        var gate = new TaskCompletionSource();
        server.Database.Gate = gate.Task;
        Task<string> underWay = server.Client.PostAsync("/db/execute", """["INSERT a"]""");
        await server.Database.Entered.Task;

        Task stopping = server.Server.DisposeAsync().AsTask();
        server.Database.Gate = Task.CompletedTask;
        Assert.Equal("503 this node is stopping", await server.Client.GetAsync("/readyz"));
        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute", """["INSERT b"]"""),
            StringComparison.Ordinal
        );

        Assert.False(stopping.IsCompleted);
        gate.SetResult();

        Assert.StartsWith("200 ", await underWay, StringComparison.Ordinal);
        await stopping;
        await server.Server.Stopped;
        await server.DisposeAsync();
    }

    [Fact]
    public async Task During_the_stop_delay_the_server_serves_but_is_not_ready()
    {
        var clock = new PausedClock();
        TestServer server = await TestServer.StartAsync(
            static options => options.StopDelay = TimeSpan.FromMinutes(10),
            time: clock
        );

        Task stopping = server.Server.DisposeAsync().AsTask();
        await clock.Waited.Task;

        using (
            HttpResponseMessage served = await server.Client.SendAsync(
                HttpMethod.Post,
                "/db/execute",
                """["INSERT a"]"""
            )
        )
        {
            Assert.Equal((HttpStatusCode.OK, true), (served.StatusCode, served.Headers.ConnectionClose));
        }

        Assert.Equal("503 this node is stopping", await server.Client.GetAsync("/readyz"));
        Assert.Equal("200 ok", await server.Client.GetAsync("/livez"));
        Assert.Equal(TimeSpan.FromMinutes(10), await clock.Waited.Task);
        clock.Pass();
        await stopping;
        await server.DisposeAsync();
    }

    [Fact]
    public async Task A_stuck_request_delays_a_stop_by_only_one_drain_timeout()
    {
        var clock = new HastyClock();
        TestServer server = await TestServer.StartAsync(
            static options => options.DrainTimeout = TimeSpan.FromMinutes(10),
            time: clock
        );
        var gate = new TaskCompletionSource();
        server.Database.Gate = gate.Task;
        Task<string> underWay = server.Client.PostAsync("/db/execute", """["INSERT a"]""");
        await server.Database.Entered.Task;

        await server.Server.DisposeAsync();

        Assert.Equal([TimeSpan.FromMinutes(10), TimeSpan.FromSeconds(1)], clock.Waits);
        await Assert.ThrowsAsync<HttpRequestException>(() => underWay);
        gate.SetResult();
        await server.DisposeAsync();
    }

    [Fact]
    public async Task A_name_is_resolved_to_listen_there()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
            options.Listen = new NodeAddress("localhost", 0)
        );

        Assert.Equal("localhost", server.Server.Address.Host);
        Assert.Equal("200 ok", await server.Client.GetAsync("/livez"));
    }
}
