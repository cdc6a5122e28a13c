using System.Net;
using System.Text;
using Graft.Server;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Yarp.ReverseProxy.Forwarder;

namespace Graft.Run;

/// <summary>A reverse proxy that forwards HTTP/1.1 requests and WebSockets to the application.</summary>
internal sealed class HttpProxy : IAsyncDisposable
{
    private const string LostText =
        "The connection to the application was lost after the request was sent. The outcome is unknown.\n";

    private const string UploadLostText =
        "The connection to the application was lost after the request was sent, or the application's files could not "
        + "be replicated. The outcome is unknown.\n";

    // The limit for request and response headers. Go's web server, which is commonly exposed to the internet without a
    // proxy, accepts at least this much.
    private const int HeadKilobytesMax = 128;
    private const int HeadBytesMax = HeadKilobytesMax * 1024;
    private const int HeadersMax = 1000;

    // Many applications close idle connections after a few seconds, gunicorn after two. A request sent at that moment
    // would be lost.
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    // No activity timeout: the application decides how long a request may be idle.
    private static readonly ForwarderRequestConfig Config = new()
    {
        ActivityTimeout = Timeout.InfiniteTimeSpan,
        Version = HttpVersion.Version11,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    private readonly ListenRule _rule;
    private readonly IAppLocator _locator;
    private readonly ProxyLog _log;
    private readonly TimeProvider _time;
    private readonly HttpMessageInvoker _program;

    // Requests that may change files have their own connections, so that reads never wait for replication.
    private readonly HttpMessageInvoker _uploads;

    // If a reused connection closes while HttpClient waits for status 100, it resends even a POST, although the
    // application may have acted on the headers. These connections are therefore never reused.
    private readonly HttpMessageInvoker _uploadsWithExpect;
    private readonly TrustedProxies _proxies;
    private readonly ForwardedRequest _transformer;
    private readonly WebApplication _web;
    private readonly IHttpForwarder _forwarder;

    internal HttpProxy(ListenRule rule, TrustedProxies proxies, IAppLocator locator, ProxyLog log, TimeProvider time)
    {
        (_rule, _proxies, _locator, _log, _time) = (rule, proxies, locator, log, time);
        _transformer = new ForwardedRequest(proxies);
        _program = CreatePool(new AppTarget(rule.ProgramPort));
        _uploads = CreatePool(new AppTarget(rule.ProgramPort, WaitsForFiles: true));
        _uploadsWithExpect = CreatePool(new AppTarget(rule.ProgramPort, WaitsForFiles: true), reuses: false);
        _web = Build();
        _forwarder = _web.Services.GetRequiredService<IHttpForwarder>();
    }

    internal int Port => new Uri(_web.Urls.First()).Port;

    internal ListenSocket Socket { get; } = new();

    internal Task StartAsync(CancellationToken cancellation) => _web.StartAsync(cancellation);

    public async ValueTask DisposeAsync()
    {
        using var timeout = new CancellationTokenSource(StopTimeout, _time);
        await _web.StopAsync(timeout.Token);
        await _web.DisposeAsync();
        _program.Dispose();
        _uploads.Dispose();
        _uploadsWithExpect.Dispose();
    }

    private HttpMessageInvoker CreatePool(AppTarget target, bool reuses = true) =>
        new(
            new ProgramRequests(
                new SocketsHttpHandler
                {
                    ConnectCallback = (_, cancellation) => ConnectAsync(target, cancellation),
                    ConnectTimeout = Timeout.InfiniteTimeSpan,
                    PooledConnectionIdleTimeout = IdleMax,
                    PooledConnectionLifetime = reuses ? Timeout.InfiniteTimeSpan : TimeSpan.Zero,

                    // With a lifetime of zero and no limit, HttpConnectionPoolManager runs no cleanup timer, so a
                    // connection that is established after its request was canceled would stay open forever.
                    MaxConnectionsPerServer = int.MaxValue - 1,
                    MaxResponseHeadersLength = HeadKilobytesMax,
                    AllowAutoRedirect = false,
                    AutomaticDecompression = DecompressionMethods.None,
                    UseCookies = false,
                    UseProxy = false,
                    ActivityHeadersPropagator = null,

                    // Latin-1 preserves every header byte, whatever encoding the application uses.
                    RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
                    ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
                }
            )
        );

    private WebApplication Build()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.RemoveAll<IHostLifetime>();
        builder.Services.AddSingleton<IHostLifetime, QuietLifetime>();
        builder.Services.AddHttpForwarder();
        builder.WebHost.UseSockets(sockets => sockets.CreateBoundListenSocket = Socket.Bind);
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.AddServerHeader = false;
                kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1;
                kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
                KestrelServerLimits limits = kestrel.Limits;
                (limits.MaxRequestBodySize, limits.MinRequestBodyDataRate, limits.MinResponseDataRate) = (
                    null,
                    null,
                    null
                );
                (limits.MaxRequestLineSize, limits.MaxRequestHeadersTotalSize) = (HeadBytesMax, HeadBytesMax);
                limits.MaxRequestHeaderCount = HeadersMax;
                if (_rule.Address is { } address)
                {
                    kestrel.Listen(address, _rule.Port, static listen => listen.Protocols = HttpProtocols.Http1);
                }
                else
                {
                    kestrel.ListenAnyIP(_rule.Port, static listen => listen.Protocols = HttpProtocols.Http1);
                }
            });
        WebApplication web = builder.Build();
        web.Run(ServeAsync);
        return web;
    }

    private async Task ServeAsync(HttpContext context)
    {
        // Check the application's location first, because a pooled connection may lead to the previous machine.
        _locator.Refresh();
        if (
            ForwardedRequest.HasForwardedProto(context.Request)
            && !_proxies.Contains(context.Connection.RemoteIpAddress)
        )
        {
            _log.UntrustedProxy(ForwardedRequest.Unmap(context.Connection.RemoteIpAddress)!);
        }

        // The leader may replicate files even if this machine doesn't.
        bool mayUpload = !ProgramRequests.IsSafeMethod(HttpMethod.Parse(context.Request.Method));
        HttpMessageInvoker uploads = context.Request.Headers.Expect.Count > 0 ? _uploadsWithExpect : _uploads;
        ForwarderError error = await _forwarder.SendAsync(
            context,
            ForwardedRequest.Prefix,
            mayUpload ? uploads : _program,
            Config,
            _transformer,
            context.RequestAborted
        );
        if (
            error == ForwarderError.None
            || context.Response.HasStarted
            || context.RequestAborted.IsCancellationRequested
        )
        {
            return;
        }

        Exception? failure = context.GetForwarderErrorFeature()?.Exception;
        if (FindAbsence(failure) is { } absent)
        {
            _log.Absent(absent.Message);
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            context.Response.Headers.RetryAfter = "5";
            await RespondAsync(
                context,
                $"The application is unavailable: timed out after {AppProxy.WaitMaxText} waiting for a connection.\n"
            );
        }
        else if (context.Response.StatusCode == StatusCodes.Status502BadGateway)
        {
            _log.Lost(failure?.GetBaseException().Message ?? "");
            await RespondAsync(context, mayUpload && _locator.HasFiles ? UploadLostText : LostText);
        }
    }

    private static Task RespondAsync(HttpContext context, string text)
    {
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(text);
        return context.Response.WriteAsync(text, context.RequestAborted);
    }

    private static AppUnavailableException? FindAbsence(Exception? failure) =>
        failure is null or AppUnavailableException
            ? (AppUnavailableException?)failure
            : FindAbsence(failure.InnerException);

    // HttpClient retries a GET when a reused connection closes, because the application may just have closed an idle
    // connection. If a new connection closes without a response, the cause is this request or an application exit, so
    // treat that as an error.
    private async ValueTask<Stream> ConnectAsync(AppTarget target, CancellationToken cancellation)
    {
        ProgramStream program = await AppProxy.ConnectAsync(_locator, target, _time, cancellation);
        program.MustRespond = true;
        return new Http10CloseStream(program);
    }
}
