using System.Net;
using System.Net.Sockets;
using Graft.Testing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Run.Tests;

/// <summary>The HTTP proxy is transparent to the application and its clients unless something fails.</summary>
public sealed class HttpProxyTests : IAsyncLifetime
{
    private readonly TestPlace _place = new();
    private readonly HttpClient _caller = new(
        new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            Expect100ContinueTimeout = Timeout.InfiniteTimeSpan,
        }
    );

    private readonly List<IAsyncDisposable> _parts = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _caller.Dispose();
        foreach (IAsyncDisposable part in Enumerable.Reverse(_parts))
        {
            await part.DisposeAsync();
        }

        _place.Dispose();
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_application_receives_the_request_unchanged()
    {
        string seen = "";
        string door = await OpenAsync(async context =>
        {
            seen =
                $"{context.Request.Method} {context.Features.Get<IHttpRequestFeature>()!.RawTarget} "
                + $"{context.Request.Host} {context.Request.Headers["X-Own"]} "
                + await new StreamReader(context.Request.Body).ReadToEndAsync(Cancellation);
            context.Response.StatusCode = 418;
            context.Response.Headers.Server = "teapot";
            context.Response.Headers.Date = "Thu, 01 Jan 1970 00:00:00 GMT";
            context.Response.Headers.SetCookie = new(["a=1", "b=2"]);
        });

        const string Target = "/a%2Fb/../c%20d//?q=%41&x";
        using var request = new HttpRequestMessage(
            HttpMethod.Patch,
            new Uri(door + Target, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true })
        );
        request.Headers.Host = "shop.example:8000";
        request.Headers.Add("X-Own", "value");
        request.Content = new StringContent("body");
        using HttpResponseMessage answer = await _caller.SendAsync(request, Cancellation);

        Assert.Equal($"PATCH {Target} shop.example:8000 value body", seen);
        Assert.Equal((HttpStatusCode)418, answer.StatusCode);
        Assert.Equal("teapot", answer.Headers.Server.ToString());
        Assert.Equal(DateTimeOffset.UnixEpoch, answer.Headers.Date);
        Assert.Equal(["a=1", "b=2"], answer.Headers.GetValues("Set-Cookie"));
    }

    [Fact]
    public async Task Responses_are_streamed_without_buffering()
    {
        var heard = new TaskCompletionSource();
        string door = await OpenAsync(async context =>
        {
            context.Response.ContentType = "text/event-stream";
            await context.Response.WriteAsync("data: 1\n\n", Cancellation);
            await context.Response.Body.FlushAsync(Cancellation);
            await heard.Task;
            await context.Response.WriteAsync("data: 2\n\n", Cancellation);
        });

        await using Stream events = await _caller.GetStreamAsync(new Uri(door), Cancellation);
        using var reader = new StreamReader(events);
        string? first = await reader.ReadLineAsync(Cancellation);
        heard.SetResult();
        string rest = await reader.ReadToEndAsync(Cancellation);

        Assert.Equal(("data: 1", "\ndata: 2\n\n"), (first, rest));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Request_bodies_are_streamed_without_buffering()
    {
        var heard = new TaskCompletionSource();
        long total = 0;
        string door = await OpenAsync(async context =>
        {
            byte[] buffer = new byte[1 << 16];
            for (int count; (count = await context.Request.Body.ReadAsync(buffer, Cancellation)) > 0; )
            {
                total += count;
                heard.TrySetResult();
            }
        });

        const int Rest = 50 << 20;
        using var content = new SentInParts(async body =>
        {
            await body.WriteAsync(new byte[1], Cancellation);
            await body.FlushAsync(Cancellation);
            await heard.Task;
            byte[] part = new byte[1 << 20];
            for (int sent = 0; sent < Rest; sent += part.Length)
            {
                await body.WriteAsync(part, Cancellation);
            }
        });
        using HttpResponseMessage answer = await _caller.PostAsync(new Uri(door), content, Cancellation);

        Assert.Equal((HttpStatusCode.OK, Rest + 1L), (answer.StatusCode, total));
    }

    [Fact]
    public async Task A_body_that_the_program_refuses_is_never_sent()
    {
        string door = await OpenAsync(static context =>
        {
            context.Response.StatusCode = StatusCodes.Status413PayloadTooLarge;
            return Task.CompletedTask;
        });
        bool isSent = false;
        using var content = new SentInParts(_ =>
        {
            isSent = true;
            return Task.CompletedTask;
        });
        using var request = new HttpRequestMessage(HttpMethod.Post, door) { Content = content };
        request.Headers.ExpectContinue = true;

        using HttpResponseMessage answer = await _caller.SendAsync(request, Cancellation);

        Assert.Equal((HttpStatusCode.RequestEntityTooLarge, false), (answer.StatusCode, isSent));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_early_response_reaches_the_client_during_an_upload(bool hasLength)
    {
        var program = new RefusingProgram();
        _parts.Add(program);
        string door = await OpenAsync(program.Port);
        byte[] upload = new byte[32 << 20];
        using HttpContent content = hasLength
            ? new ByteArrayContent(upload)
            : new SentInParts(body => body.WriteAsync(upload, Cancellation).AsTask());

        using HttpResponseMessage answer = await _caller.PostAsync(new Uri(door), content, Cancellation);

        Assert.Equal(
            (HttpStatusCode.RequestEntityTooLarge, "too large"),
            (answer.StatusCode, await answer.Content.ReadAsStringAsync(Cancellation))
        );
    }

    [Fact]
    public async Task A_connection_to_an_HTTP_1_0_application_is_not_reused()
    {
        var program = new Http10Program();
        _parts.Add(program);
        string door = await OpenAsync(program.Port);

        for (int i = 0; i < 3; i++)
        {
            using HttpResponseMessage answer = await _caller.PostAsync(new Uri(door), content: null, Cancellation);

            Assert.Equal("done", await answer.Content.ReadAsStringAsync(Cancellation));
        }
    }

    [Fact]
    public async Task A_body_that_the_program_asks_for_is_sent()
    {
        string seen = "";
        string door = await OpenAsync(async context =>
            seen = await new StreamReader(context.Request.Body).ReadToEndAsync(Cancellation)
        );
        using var request = new HttpRequestMessage(HttpMethod.Put, door) { Content = new StringContent("wanted") };
        request.Headers.ExpectContinue = true;

        using HttpResponseMessage answer = await _caller.SendAsync(request, Cancellation);

        Assert.Equal((HttpStatusCode.OK, "wanted"), (answer.StatusCode, seen));
    }

    [Fact]
    public async Task A_WebSocket_goes_through()
    {
        string door = await OpenAsync(Echo.ServeAsync);

        Assert.Equal("chat: hello", await Echo.AskAsync(door, "hello"));
    }

    [Fact]
    public async Task A_request_waits_for_a_program_that_is_being_started()
    {
        string door = await OpenAsync(static context =>
            context.Request.Body.CopyToAsync(context.Response.Body, context.RequestAborted)
        );
        _place.SetUp(isUp: false);

        Task<HttpResponseMessage> asked = _caller.PostAsync(new Uri(door), new StringContent("once"), Cancellation);
        await _place.UntilSomebodyWaitsAsync();
        _place.SetUp(isUp: true);
        using HttpResponseMessage answer = await asked;

        Assert.Equal("once", await answer.Content.ReadAsStringAsync(Cancellation));
    }

    [Fact]
    public async Task A_request_gets_503_with_Retry_After_if_the_application_stays_down()
    {
        var clock = new ManualTimeoutClock();
        string door = await OpenAsync(static _ => Task.CompletedTask, clock);
        _place.SetUp(isUp: false);

        Task<HttpResponseMessage> asked = _caller.GetAsync(new Uri(door), Cancellation);
        await clock.PassAsync();
        using HttpResponseMessage answer = await asked;

        Assert.Equal(TimeSpan.FromSeconds(30), clock.Patience);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
        Assert.Equal(TimeSpan.FromSeconds(5), answer.Headers.RetryAfter?.Delta);
        Assert.Equal(
            "The application is unavailable: timed out after 30 seconds waiting for a connection.\n",
            await answer.Content.ReadAsStringAsync(Cancellation)
        );
    }

    [Theory]
    [InlineData("POST", "body")]
    [InlineData("POST", "")]
    [InlineData("DELETE", null)]
    [InlineData("POST", "", true)]
    public async Task A_request_that_was_sent_when_the_program_died_is_not_sent_again(
        string method,
        string? body,
        bool expectsContinue = false
    )
    {
        var program = new DyingProgram();
        _parts.Add(program);
        string door = await OpenAsync(program.Port);

        // Reuse a connection that has already served a request, because an HTTP client may treat its failure as
        // staleness and retry. Unsafe methods have their own connections.
        using HttpResponseMessage first = await _caller.PutAsync(new Uri(door), content: null, Cancellation);
        using var request = new HttpRequestMessage(new HttpMethod(method), door)
        {
            Content = body is null ? null : new StringContent(body),
            Headers = { ExpectContinue = expectsContinue },
        };
        using HttpResponseMessage answer = await _caller.SendAsync(request, Cancellation);

        Assert.Equal((HttpStatusCode.BadGateway, 1), (answer.StatusCode, program.Deaths));
        Assert.EndsWith(
            "The outcome is unknown.\n",
            await answer.Content.ReadAsStringAsync(Cancellation),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_connection_is_closed_if_its_upload_was_abandoned_while_the_application_started()
    {
        using var program = new TcpListener(IPAddress.Loopback, 0);
        program.Start();
        var locator = new LateLocator(_place.Place);
        string proxy = await OpenAsync(((IPEndPoint)program.LocalEndpoint).Port, new ManualTimeoutClock(), locator);

        using (var client = new TcpClient())
        {
            await client.ConnectAsync(IPAddress.Loopback, new Uri(proxy).Port, Cancellation);
            byte[] head = [.. "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"u8];
            await client.GetStream().WriteAsync(head, Cancellation);
            await locator.Connecting.Task.WaitAsync(HangLimit.Duration, Cancellation);
        }

        using TcpClient served = await program.AcceptTcpClientAsync(Cancellation);
        Task<int> read = served.GetStream().ReadAsync(new byte[1], Cancellation).AsTask();
        Assert.Equal(0, await read.WaitAsync(HangLimit.Duration, Cancellation));
    }

    [Fact]
    public async Task A_truncated_response_does_not_look_complete()
    {
        string door = await OpenAsync(static async context =>
        {
            await context.Response.WriteAsync("half", Cancellation);
            await context.Response.Body.FlushAsync(Cancellation);
            context.Abort();
        });

        await Assert.ThrowsAsync<HttpRequestException>(() => _caller.GetStringAsync(new Uri(door), Cancellation));
    }

    [Fact]
    public async Task A_port_in_use_is_named_in_the_error()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var rule = new ListenRule(IPAddress.Loopback, ((IPEndPoint)taken.LocalEndpoint).Port, 1);

        foreach (ForwardMode mode in Enum.GetValues<ForwardMode>())
        {
            IOException refused = await Assert.ThrowsAsync<IOException>(() =>
                AppProxy.OpenAsync(rule, mode, TrustedProxies.None, _place.Place, logger: null, Cancellation)
            );

            Assert.StartsWith($"Can't listen on {rule}: ", refused.Message, StringComparison.Ordinal);
        }
    }

    private async Task<string> OpenAsync(RequestDelegate serve, TimeProvider? time = null)
    {
        WebProgram program = await WebProgram.StartAsync(serve);
        _parts.Add(program);
        return await OpenAsync(program.Port, time);
    }

    private async Task<string> OpenAsync(int programPort, TimeProvider? time = null, IAppLocator? locator = null)
    {
        AppProxy door = await AppProxy.OpenAsync(
            new ListenRule(IPAddress.Loopback, 0, programPort),
            ForwardMode.Http,
            TrustedProxies.None,
            locator ?? _place.Place,
            logger: null,
            time ?? TimeProvider.System,
            Cancellation
        );
        _parts.Add(door);
        return $"http://127.0.0.1:{door.Port}";
    }

    // Connects only after HttpClient has canceled the attempt, which shows that no request is waiting for it.
    private sealed class LateLocator(IAppLocator inner) : IAppLocator
    {
        public string LastError => inner.LastError;

        public bool HasFiles => inner.HasFiles;

        internal TaskCompletionSource Connecting { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask<ProgramStream> ConnectAsync(AppTarget target, CancellationToken cancellation)
        {
            Connecting.SetResult();
            await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await inner.ConnectAsync(target, CancellationToken.None);
        }

        public void Refresh() => inner.Refresh();
    }

    private sealed class SentInParts(Func<Stream, Task> send) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => send(stream);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
