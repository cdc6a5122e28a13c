using System.Net;
using System.Net.Sockets;
using System.Text;
using Graft.Network;
using Graft.Pages;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>Tests that a starting node reports its state and holds data requests.</summary>
public sealed class StartupResponsesTests
{
    [Theory]
    [InlineData("POST", "/db/execute", "", 10)]
    [InlineData("GET", "/db/query", "?timeout=2s", 2)]
    [InlineData("GET", "/db/query", "?timeout=soon", 0)]
    [InlineData("POST", "/v2/pipeline", "", 60)]
    [InlineData("POST", "/", "", 60)]
    [InlineData("POST", "/graft.v1.Group/Write", "", 10)]
    [InlineData("POST", "/graft.v1.Group/GetStatus", "", 0)]
    [InlineData("POST", "/grpc.health.v1.Health/Check", "", 0)]
    [InlineData("GET", "/readyz", "", 0)]
    [InlineData("GET", "/health", "", 0)]
    [InlineData("GET", "/metrics", "", 0)]
    public async Task Only_data_requests_wait_and_only_until_their_timeout(
        string method,
        string path,
        string query,
        int seconds
    )
    {
        var clock = new SteppingClock();
        using var gate = new RequestGate(new ServerOptions { Listen = new NodeAddress("127.0.0.1", 0) });
        var context = new DefaultHttpContext
        {
            Request =
            {
                Method = method,
                Path = path,
                QueryString = new QueryString(query),
            },
        };

        await StartupResponses.HoldAsync(context, gate, TimeSpan.FromSeconds(10), clock);

        Assert.Equal(seconds, clock.GetTimestamp());
    }

    [Theory]
    [InlineData("/db/execute", 3, 17_000)]
    [InlineData("/db/execute", 99, 1)]
    [InlineData("/graft.v1.Group/Write", 15, 3_000)]
    [InlineData("/v2/pipeline", 3, 20_000)]
    public async Task The_wait_counts_toward_the_timeout(string path, int startSeconds, int leftMilliseconds)
    {
        var clock = new SteppingClock();
        var options = new ServerOptions { Listen = new NodeAddress("127.0.0.1", 0) };
        using var gate = new RequestGate(options) { IsStarting = () => clock.GetTimestamp() < startSeconds };
        var context = new DefaultHttpContext { Request = { Path = path, QueryString = new("?timeout=20s") } };
        context.Request.Headers["grpc-timeout"] = "20S";

        await StartupResponses.HoldAsync(context, gate, options.DefaultTimeout, clock);

        var budget = new MemoryBudget(1 << 20);
        using var exchange = new RequestContext(
            context,
            QueryParameters.Parse("?timeout=20s", OptionTable.Default),
            options,
            budget,
            budget,
            new RequestPacer(1 << 20, clock),
            null
        );
        TimeSpan left = RpcApi.IsAt(path) ? RpcCall.TimeoutOf(context.Request) : exchange.Timeout;
        Assert.Equal(TimeSpan.FromMilliseconds(leftMilliseconds), left);
    }

    [Fact]
    public async Task A_restarting_node_forwards_libsql_requests_only_to_its_own_cluster()
    {
        await using TestServer peer = await TestServer.StartAsync();
        string own = peer.Server.Node.Cluster.ToString();

        Assert.Contains("\"results\":[]", await SendAsync(own, "localhost"), StringComparison.Ordinal);
        Assert.Null(await SendAsync("c1", "localhost"));
        Assert.Null(await SendAsync(own, "other.example"));

        async Task<string?> SendAsync(string cluster, string host)
        {
            var self = new NodeAddress("127.0.0.1", 0);
            using var gate = new RequestGate(new ServerOptions { Listen = self });
            var members = new MembersFile("", cluster, [("n1", self), ("n2", peer.Server.Address)]);
            using var relay = new StartupRelay(members, gate, new SocketNetwork(), secrets: null);
            using var request = new MemoryStream("""{"requests":[]}"""u8.ToArray());
            using var response = new MemoryStream();
            var context = new DefaultHttpContext
            {
                Request =
                {
                    Method = "POST",
                    Path = "/v2/pipeline",
                    Host = new HostString(host),
                    Body = request,
                },
                Response = { Body = response },
            };
            return await relay.TryServeAsync(context) ? Encoding.UTF8.GetString(response.ToArray()) : null;
        }
    }

    [Theory]
    [InlineData(true, "Bearer token", HttpStatusCode.UpgradeRequired)]
    [InlineData(true, "Basic YTpi", HttpStatusCode.ServiceUnavailable)]
    [InlineData(false, "Bearer token", HttpStatusCode.ServiceUnavailable)]
    public async Task A_starting_node_identifies_itself_and_requests_a_POST_only_if_it_can_forward_it(
        bool hasPeer,
        string authorization,
        HttpStatusCode expected
    )
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        DirectoryInfo root = Directory.CreateTempSubdirectory("graft-starting-");
        string data = root.CreateSubdirectory("data").FullName;
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string members = $"c1\nn1 {silent.LocalEndPoint}\n" + (hasPeer ? $"n2 {silent.LocalEndPoint}\n" : "");
        await File.WriteAllTextAsync(Path.Join(data, "members"), members, token);
        var address = new TaskCompletionSource<NodeAddress>(TaskCreationOptions.RunContinuationsAsynchronously);
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var resume = new ManualResetEventSlim();
        Task<TestServer> starting = Task.Run(
            () =>
                TestServer.StartAsync(
                    options =>
                    {
                        options.DataDirectory = data;
                        options.ConfigureNode += node => address.TrySetResult(node.Listen);
                    },
                    change: seams =>
                        seams with
                        {
                            Machine = () =>
                            {
                                paused.TrySetResult();
                                resume.Wait(token);
                                return seams.Machine();
                            },
                        }
                ),
            token
        );
        try
        {
            await await Task.WhenAny(paused.Task, starting);
            using var handler = new SocketsHttpHandler();
            using var client = new HttpCaller(new Uri($"http://{await address.Task}"), handler);

            using HttpResponseMessage response = await client.SendAsync(
                HttpMethod.Get,
                DriverPaths.Frames,
                headers: [("Connection", "Upgrade"), ("Upgrade", "graft"), ("Authorization", authorization)]
            );

            Assert.Equal(expected, response.StatusCode);
            Assert.Equal(RqliteVersion.Text, HttpCaller.Header(response, RqliteVersion.Header));
        }
        finally
        {
            resume.Set();
            await (await starting).DisposeAsync();
            root.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_held_request_is_served_once_the_node_has_caught_up()
    {
        int checks = 0;
        await using TestServer server = await TestServer.StartAsync(change: seams =>
            seams with
            {
                IsStarting = () => Interlocked.Increment(ref checks) < 4,
                AccountState = () => Volatile.Read(ref checks) < 4 ? AccountState.Opening : AccountState.Current,
            }
        );

        Assert.StartsWith(
            "200 ",
            await server.Client.PostAsync("/db/execute", """["INSERT a"]"""),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("GET", "/livez", "", 200, "ok\n")]
    [InlineData("GET", "/readyz", "?noleader", 200, "[+]node ok\n")]
    [InlineData("GET", "/readyz", "", 503, "this node is starting\n")]
    [InlineData("GET", "/status", "?pretty", 200, "{\"store\":{\"open\":false,")]
    [InlineData("GET", "/db/query", "?q=SELECT+1", 503, "this node is starting\n")]
    [InlineData("POST", "/db/execute", "", 503, "this node is starting\n")]
    [InlineData("GET", "/ui/", "", 200, "<!doctype html>")]
    public async Task A_node_that_starts_says_so(string method, string path, string query, int status, string answer)
    {
        using var body = new MemoryStream();
        var context = new DefaultHttpContext
        {
            Request =
            {
                Method = method,
                Path = path,
                QueryString = new QueryString(query),
            },
            Response = { Body = body },
        };

        await StartupResponses.ServeAsync(context, isWaiting: false, new ConsolePage(ConsoleFiles.Current));
        await context.Response.BodyWriter.FlushAsync(TestContext.Current.CancellationToken);

        Assert.Equal(status, context.Response.StatusCode);
        Assert.StartsWith(answer, Encoding.UTF8.GetString(body.ToArray()), StringComparison.Ordinal);
        Assert.Equal(status == 503 ? "rejected" : "", context.Response.Headers["X-Graft-Outcome"].ToString());
    }

    // Each timer fires at once, and advances the clock by a second.
    private sealed class SteppingClock : TimeProvider
    {
        private long _seconds;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => _seconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _seconds++;
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
