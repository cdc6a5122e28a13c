using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Network;
using Graft.Network.Tests.Sockets;
using Graft.Run.Files;
using Graft.Server;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Run.Tests;

/// <summary>The application runs on another node, the leader, and is reached through that node's own port.</summary>
public sealed class OtherMachineTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-program-").FullName;
    private readonly string _secret = Convert.ToHexString(RandomNumberGenerator.GetBytes(32));
    private readonly HttpClient _caller = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<IAsyncDisposable> _parts = [];
    private readonly List<TestPlace> _callers = [];
    private NodeId? _leader;
    private AppLocator? _place;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        await File.WriteAllTextAsync(Path.Combine(_directory, "secret"), _secret, Cancellation);

    public async ValueTask DisposeAsync()
    {
        _caller.Dispose();
        _callers.ForEach(static caller => caller.Dispose());
        _place?.Dispose();
        foreach (IAsyncDisposable part in Enumerable.Reverse(_parts))
        {
            await part.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Requests_and_WebSockets_go_through(bool hasTls, bool hasFiles)
    {
        using var certificates = new Certificates();
        TlsOptions? tls = hasTls ? certificates.For("node") : null;
        WebProgram program = await StartProgramAsync(static context =>
            context.WebSockets.IsWebSocketRequest
                ? Echo.ServeAsync(context)
                : context.Request.Body.CopyToAsync(context.Response.Body, context.RequestAborted)
        );
        GraftServer server = await StartServerAsync(program.Port, tls);
        string door = await OpenAsync(server, program.Port, Credential.OfSecret(_secret), tls);
        var barrier = new ManualBarrier();
        barrier.Outcome.SetResult(null);
        _place!.FindBarrier = _callers[0].Place.FindBarrier = hasFiles ? () => barrier : null;

        byte[] body = RandomNumberGenerator.GetBytes(3 << 20);
        for (int i = 0; i < 3; i++)
        {
            using HttpResponseMessage answer = await _caller.PostAsync(
                new Uri(door),
                new ByteArrayContent(body),
                Cancellation
            );
            Assert.Equal(body, await answer.Content.ReadAsByteArrayAsync(Cancellation));
        }

        Assert.Equal("chat: hello", await Echo.AskAsync(door, "hello"));
    }

    [Fact]
    public async Task A_rejected_upload_gets_the_applications_response()
    {
        var program = new RefusingProgram();
        _parts.Add(program);
        GraftServer server = await StartServerAsync(program.Port);
        string door = await OpenAsync(server, program.Port, Credential.OfSecret(_secret));

        using var upload = new ByteArrayContent(new byte[32 << 20]);
        using HttpResponseMessage answer = await _caller.PostAsync(new Uri(door), upload, Cancellation);

        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, answer.StatusCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "All")]
    public async Task A_half_close_is_forwarded(bool waitsForFiles)
    {
        using var program = new TcpListener(IPAddress.Loopback, 0);
        program.Start();
        int port = ((IPEndPoint)program.LocalEndpoint).Port;
        GraftServer server = await StartServerAsync(port);
        TestPlace caller = NewCaller(server, Credential.OfSecret(_secret));

        await using ProgramStream stream = await caller.Place.ConnectAsync(
            new AppTarget(port, waitsForFiles),
            Cancellation
        );
        await stream.WriteAsync("question"u8.ToArray(), Cancellation);
        await stream.EndAsync();
        using (TcpClient served = await program.AcceptTcpClientAsync(Cancellation))
        {
            Assert.Equal("question", await new StreamReader(served.GetStream()).ReadToEndAsync(Cancellation));
            await served.GetStream().WriteAsync("answer"u8.ToArray(), Cancellation);
        }

        Assert.Equal("answer", await new StreamReader(stream).ReadToEndAsync(Cancellation));
    }

    [Fact]
    public async Task A_client_disconnect_is_forwarded()
    {
        using var program = new TcpListener(IPAddress.Loopback, 0);
        program.Start();
        int port = ((IPEndPoint)program.LocalEndpoint).Port;
        GraftServer server = await StartServerAsync(port);
        TestPlace caller = NewCaller(server, Credential.OfSecret(_secret));

        ProgramStream stream = await caller.Place.ConnectAsync(new AppTarget(port), Cancellation);
        using TcpClient served = await program.AcceptTcpClientAsync(Cancellation);
        await stream.DisposeAsync();

        Assert.Equal(0, await served.GetStream().ReadAsync(new byte[1], Cancellation));
    }

    [Fact]
    public async Task Connecting_requires_the_cluster_secret()
    {
        WebProgram program = await StartProgramAsync(static _ => Task.CompletedTask);
        GraftServer server = await StartServerAsync(program.Port);

        Assert.Contains("401", await RefuseAsync(server, program.Port, credential: null), StringComparison.Ordinal);
        string other = Convert.ToHexString(RandomNumberGenerator.GetBytes(32));
        Assert.Contains(
            "401",
            await RefuseAsync(server, program.Port, Credential.OfSecret(other)),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_administrator_cannot_connect_as_a_node()
    {
        GraftServer server = await StartServerAsync(programPort: 1);
        (string token, string id, Verifier verifier) = Credential.NewToken();
        var rights = AccountRights.None with { IsAdministrator = true };
        await ChangeAsync(server, list => new AccountChange.Put(list.Revision, "ada", rights, verifier));
        await ChangeAsync(server, list => new AccountChange.AddToken(
            list.Revision,
            new AccountToken(id, "ada", "", null, verifier)
        ));

        using var request = new HttpRequestMessage(
            HttpMethod.Get,
            $"http://{server.Address}{MachineDialer.Path}?port=1"
        );
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        using HttpResponseMessage answer = await _caller.SendAsync(request, Cancellation);

        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
    }

    [Fact]
    public async Task Ports_that_no_rule_names_are_refused()
    {
        WebProgram program = await StartProgramAsync(static _ => Task.CompletedTask);
        WebProgram other = await StartProgramAsync(static _ => Task.CompletedTask);
        GraftServer server = await StartServerAsync(program.Port);

        string refusal = await RefuseAsync(server, other.Port, Credential.OfSecret(_secret));

        Assert.Contains(
            "404 port must be an application port that is also configured with --listen",
            refusal,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_follower_reports_that_the_application_runs_elsewhere()
    {
        WebProgram program = await StartProgramAsync(static _ => Task.CompletedTask);
        GraftServer server = await StartServerAsync(program.Port);
        _leader = new NodeId(99);
        using var dialer = new MachineDialer(new SocketNetwork(), () => Credential.OfSecret(_secret));

        Assert.Null(await dialer.ConnectAsync(server.Address, new AppTarget(program.Port), Cancellation));
    }

    [Fact]
    public async Task A_leader_change_fails_a_pending_request_and_reroutes_the_next()
    {
        var asked = new TaskCompletionSource();
        WebProgram there = await StartProgramAsync(async context =>
        {
            asked.SetResult();
            await Task.Delay(Timeout.Infinite, context.RequestAborted);
        });
        GraftServer server = await StartServerAsync(there.Port);
        string door = await OpenAsync(server, there.Port, Credential.OfSecret(_secret));

        Task<HttpResponseMessage> first = _caller.GetAsync(new Uri(door), Cancellation);
        await asked.Task;
        await there.DisposeAsync();
        _parts.Remove(there);
        await using WebProgram here = await WebProgram.StartAsync(
            static context => context.Response.WriteAsync("here", context.RequestAborted),
            there.Port
        );
        _callers[0].Elect(TestPlace.Here);

        using HttpResponseMessage lost = await first;
        Assert.Equal(HttpStatusCode.BadGateway, lost.StatusCode);
        Assert.Equal("here", await _caller.GetStringAsync(new Uri(door), Cancellation));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true, null, HttpStatusCode.OK)]
    [InlineData(false, null, HttpStatusCode.OK)]
    [InlineData(true, "The disk is full.", HttpStatusCode.BadGateway)]
    [InlineData(false, "The disk is full.", HttpStatusCode.BadGateway)]
    [InlineData(false, null, HttpStatusCode.OK, false)]
    [InlineData(false, "The disk is full.", HttpStatusCode.BadGateway, false)]
    public async Task An_upload_is_confirmed_only_once_its_file_is_replicated_and_reads_do_not_wait(
        bool isLocal,
        string? failure,
        HttpStatusCode expected,
        bool proxyHasFiles = true
    )
    {
        int uploads = 0;
        WebProgram program = await StartProgramAsync(context =>
        {
            Interlocked.Add(ref uploads, HttpMethods.IsPost(context.Request.Method) ? 1 : 0);
            return context.Response.WriteAsync("done", context.RequestAborted);
        });
        GraftServer server = await StartServerAsync(program.Port);
        var proxy = new Uri(await OpenAsync(server, program.Port, Credential.OfSecret(_secret)));
        var barrier = new ManualBarrier();
        _place!.FindBarrier = () => barrier;
        _callers[0].Place.FindBarrier = proxyHasFiles ? () => isLocal ? barrier : null : null;
        var node = new NodeId(4711);
        using var meter = new ProgramMeter(node, static () => new NodeVitals(), static () => null);
        using var metrics = new MetricsPage(node);
        _place.ResponseEnded = _callers[0].Place.ResponseEnded = meter.RecordResponse;
        _callers[0].Elect(isLocal ? TestPlace.Here : TestPlace.There);

        Task<HttpResponseMessage> upload = _caller.PostAsync(proxy, content: null, Cancellation);
        await Task.WhenAny(upload, barrier.Reached.Task);
        int uploadsAtBarrier = Volatile.Read(ref uploads);
        string read = await _caller.GetStringAsync(proxy, Cancellation);
        bool wasConfirmedEarly = upload.IsCompleted;
        barrier.Outcome.SetResult(failure);
        using HttpResponseMessage response = await upload;

        Assert.False(wasConfirmedEarly);
        Assert.Equal(("done", expected, 1, 1), (read, response.StatusCode, uploadsAtBarrier, uploads));
        Assert.Matches(@"\ngraft_program_response_wait_duration_seconds_count\S+ 1\n", metrics.Render());
        Assert.Matches($@"\ngraft_program_response_failures_total\S+ {(failure is null ? 0 : 1)}\n", metrics.Render());
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task The_end_of_a_response_also_requires_replicated_files(bool isLocal, bool hasTls)
    {
        using var certificates = new Certificates();
        TlsOptions? tls = hasTls ? certificates.For("node") : null;
        using var program = new TcpListener(IPAddress.Loopback, 0);
        program.Start();
        int port = ((IPEndPoint)program.LocalEndpoint).Port;
        GraftServer server = await StartServerAsync(port, tls);
        var barrier = new ManualBarrier();
        barrier.Outcome.SetResult(null);
        _place!.FindBarrier = () => barrier;
        AppLocator caller = isLocal ? _place : NewCaller(server, Credential.OfSecret(_secret), tls).Place;
        await using ProgramStream stream = await caller.ConnectAsync(
            new AppTarget(port, WaitsForFiles: true),
            Cancellation
        );
        using TcpClient served = await program.AcceptTcpClientAsync(Cancellation);
        byte[] head = [.. "HTTP/1.0 200 OK\r\n\r\n"u8];
        await stream.WriteAsync(new byte[1], Cancellation);
        await served.GetStream().ReadExactlyAsync(new byte[1], Cancellation);
        await served.GetStream().WriteAsync(head, Cancellation);
        await stream.ReadExactlyAsync(head, Cancellation);

        barrier.Outcome = new();
        barrier.Outcome.SetResult("The disk is full.");
        served.Client.Shutdown(SocketShutdown.Send);

        await Assert.ThrowsAnyAsync<IOException>(() => stream.CopyToAsync(Stream.Null, Cancellation));
    }

    [Fact]
    public async Task A_download_without_a_length_fails_if_the_leader_stops()
    {
        using var program = new TcpListener(IPAddress.Loopback, 0);
        program.Start();
        int port = ((IPEndPoint)program.LocalEndpoint).Port;
        var proxy = new Uri(await OpenAsync(await StartServerAsync(port), port, Credential.OfSecret(_secret)));
        Task<Stream> download = _caller.GetStreamAsync(proxy, Cancellation);
        using TcpClient served = await program.AcceptTcpClientAsync(Cancellation);
        await served.GetStream().ReadExactlyAsync(new byte[1], Cancellation);
        await served.GetStream().WriteAsync("HTTP/1.0 200 OK\r\n\r\nhalf"u8.ToArray(), Cancellation);
        await using Stream body = await download;

        _place!.Dispose();

        await Assert.ThrowsAnyAsync<IOException>(() => body.CopyToAsync(Stream.Null, Cancellation));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("GET", true, 2)]
    [InlineData("GET", false, 1)]
    [InlineData("DELETE", true, 1)]
    public async Task Only_a_safe_request_on_a_reused_tunnel_is_retried(string method, bool isReused, int expected)
    {
        int attempts = 0;
        WebProgram program = await StartProgramAsync(context =>
        {
            if (context.Request.Path == "/abort" && Interlocked.Increment(ref attempts) == 1)
            {
                context.Abort();
            }

            return Task.CompletedTask;
        });
        AppLocator caller = NewCaller(await StartServerAsync(program.Port), Credential.OfSecret(_secret)).Place;

        // The proxy's own pool would close the idle connection if the test stalled for a second.
        var pool = new SocketsHttpHandler
        {
            UseProxy = false,
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            ConnectCallback = async (_, cancellation) =>
            {
                ProgramStream stream = await caller.ConnectAsync(new AppTarget(program.Port), cancellation);
                stream.MustRespond = true;
                return stream;
            },
        };
        using var client = new HttpClient(new ProgramRequests(pool));
        if (isReused)
        {
            await client.GetStringAsync(new Uri(ForwardedRequest.Prefix), Cancellation);
        }

        using var request = new HttpRequestMessage(new HttpMethod(method), ForwardedRequest.Prefix + "/abort");
        Exception? failure = await Record.ExceptionAsync(() => client.SendAsync(request, Cancellation));

        Assert.Equal((expected, expected > 1), (attempts, failure is null));
    }

    private async Task<WebProgram> StartProgramAsync(RequestDelegate serve)
    {
        WebProgram program = await WebProgram.StartAsync(serve);
        _parts.Add(program);
        return program;
    }

    // Starts the leader, on which the application runs.
    private async Task<GraftServer> StartServerAsync(int programPort, TlsOptions? tls = null)
    {
        var options = new ServerOptions
        {
            DataDirectory = Path.Combine(_directory, "data"),
            Listen = new NodeAddress("127.0.0.1", 0),
            SecretFile = Path.Combine(_directory, "secret"),
            Tls = tls,
            Found = true,
            ConfigureNode = static node => node.ElectionTimeout = TimeSpan.FromMilliseconds(50),
        };
        var rule = new ListenRule(null, 0, programPort);
        GraftServer server = await GraftServer.StartAsync(
            options,
            new ServerParts
            {
                Routes = cluster =>
                {
                    _leader = cluster.Node.Id;
                    _place = AppLocator.Of(cluster, () => _leader, static () => true);
                    return [_place.RouteFor([rule])];
                },
            },
            Cancellation
        );
        _parts.Add(server);
        return server;
    }

    private static async Task ChangeAsync(GraftServer server, Func<AccountList, AccountChange> change)
    {
        WriteResult written = await server
            .Node.Group()
            .WriteAsync(SqlWire.Encode(change(server.Database.Machine.Accounts)), default, Cancellation);
        Assert.Null(SqlWire.DecodeAnswer(written.Answer).Refusal);
    }

    private TestPlace NewCaller(GraftServer server, Credential? credential, TlsOptions? tls = null)
    {
        var network = new SocketNetwork(new SocketNetworkOptions { Tls = tls });
        var caller = new TestPlace(server.Address, new MachineDialer(network, () => credential));
        caller.Elect(TestPlace.There);
        _callers.Add(caller);
        return caller;
    }

    private async Task<string> OpenAsync(
        GraftServer server,
        int programPort,
        Credential? credential,
        TlsOptions? tls = null
    )
    {
        AppProxy door = await AppProxy.OpenAsync(
            new ListenRule(IPAddress.Loopback, 0, programPort),
            ForwardMode.Http,
            TrustedProxies.None,
            NewCaller(server, credential, tls).Place,
            logger: null,
            Cancellation
        );
        _parts.Add(door);
        return $"http://127.0.0.1:{door.Port}";
    }

    private static async Task<string> RefuseAsync(GraftServer server, int port, Credential? credential)
    {
        using var dialer = new MachineDialer(new SocketNetwork(), () => credential);
        return (
            await Assert.ThrowsAsync<IOException>(async () =>
                await dialer.ConnectAsync(server.Address, new AppTarget(port), Cancellation)
            )
        ).Message;
    }

    private sealed class ManualBarrier : IFileBarrier
    {
        internal TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal TaskCompletionSource<string?> Outcome { get; set; } = new();

        public async ValueTask<string?> WaitAsync(CancellationToken cancellation)
        {
            Reached.TrySetResult();
            return await Outcome.Task.WaitAsync(cancellation);
        }
    }
}
