using System.Net;
using Graft.Network;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <content>Configures the web server on the shared port.</content>
public sealed partial class GraftServer
{
    private WebApplication Build(SharedPort port, ConnectionLimiter limiter, IPAddress ip)
    {
        // Use the empty builder so that neither configuration files nor environment variables can change the listen
        // address.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.RemoveAll<IHostLifetime>();
        builder.Services.AddSingleton<IHostLifetime, QuietLifetime>();
        var rejections = new TlsRejectionLog(TimeProvider.System, text => Write(Log.HandshakeFailed, text));
        if (_options.LoggerFactory is { } loggers)
        {
            builder.Services.RemoveAll<ILoggerFactory>();
            builder.Services.AddSingleton<ILoggerFactory>(new WebLoggers(loggers, rejections));
        }

        // Serve each request on the thread pool thread that received the bytes, which saves two thread wake-ups.
        // Blocking that thread stalls only one connection.
        builder.WebHost.UseSockets(sockets =>
        {
            sockets.CreateBoundListenSocket = port.Socket.Bind;
            sockets.UnsafePreferInlineScheduling = true;

            // Costs a 4 KiB buffer per idle connection, but saves a system call per request.
            sockets.WaitForDataBeforeAllocatingBuffer = false;
            sockets.MaxReadBufferSize = RequestLimits.ReadAheadBytes;
        });
        var http2 = new PriorKnowledge(port);
        builder
            .WebHost.UseKestrelCore()
            .UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.AddServerHeader = false;
                RequestLimits.Set(kestrel.Limits, _options.RequestBytesMax);
                kestrel.Listen(ip, _options.Listen.Port, listen =>
                    ConfigureListener(listen, port, limiter, http2, rejections)
                );
                kestrel.Listen(http2.Endpoint, static listen => listen.Protocols = HttpProtocols.Http2);
            });
        builder.Services.AddSingleton<IConnectionListenerFactory>(http2);
        builder.Services.AddSingleton<IConnectionListenerFactory>(services =>
            _options.Tls is null
                ? new MultiplexingListener(port, services.GetRequiredService<IMemoryPoolFactory<byte>>(), limiter, () =>
                    _gate.IsQuiet
                )
                : new ThrottledListener(ActivatorUtilities.CreateInstance<SocketTransportFactory>(services), limiter)
        );

        MembersFile? members = _options.DataDirectory is { } directory ? MembersFile.Read(directory) : null;
        builder.Services.AddSingleton(_ => new StartupRelay(members, _gate, port, _secrets));
        WebApplication web = builder.Build();
        web.UseWhen(IsUpgrade, static upgraded => upgraded.UseWebSockets());
        StartupRelay relay = web.Services.GetRequiredService<StartupRelay>();
        web.Run(context => ServeAsync(context, relay));
        return web;
    }

    // RFC 6455, section 4.1, and RFC 8441 for HTTP/2. Spares all other requests the cost of the WebSocket middleware.
    private static bool IsUpgrade(HttpContext context) =>
        context.Request.Headers.Upgrade.Count > 0 || HttpMethods.IsConnect(context.Request.Method);

    private void ConfigureListener(
        ListenOptions listen,
        SharedPort port,
        ConnectionLimiter limiter,
        PriorKnowledge http2,
        TlsRejectionLog rejections
    )
    {
        listen.Use(next => connection => limiter.ServeAsync(connection, next));
        ConnectionDelegate? dispatch = null;
        if (_options.Tls is { } tls)
        {
            // The handshake's timeout starts only when the client has sent something.
            listen.Use(secured =>
                async context =>
                {
                    bool? beginsTls = await port.BeginsTlsAsync(context);
                    if (beginsTls is false && tls.AllowsPlain)
                    {
                        _plain.Record(context.RemoteEndPoint);
                        await dispatch!(context);
                    }
                    else if (beginsTls is true)
                    {
                        await rejections.ObserveAsync(context, secured);
                    }
                    else if (beginsTls is false)
                    {
                        rejections.Record(context.RemoteEndPoint, "the client does not use TLS");
                        await port.RejectPlaintextAsync(context);
                    }
                }
            );
            listen.UseHttps(
                new TlsHandshakeCallbackOptions
                {
                    OnConnection = handshake =>
                        ValueTask.FromResult(
                            CertificateCheck.Observe(port.ReadServerAuthentication(), reason =>
                                rejections.Record(handshake.Connection.RemoteEndPoint, reason)
                            )
                        ),
                }
            );
        }

        var headerBudget = new HeaderMemoryBudget(UnauthenticatedLimits.HeadsBytesMax);
        listen.Use(
            (ConnectionDelegate http) =>
                dispatch = context =>
                    port.DispatchAsync(context, plain =>
                        HeaderAccountingReader.ServeAsync(plain, headerBudget, port, counted =>
                            http2.DispatchAsync(counted, http)
                        )
                    )
        );
    }

    private static async Task<IPAddress> ResolveAsync(NodeAddress listen, CancellationToken cancellation)
    {
        try
        {
            return await SocketNetwork.ResolveAsync(listen.Host, cancellation);
        }
        catch (System.Net.Sockets.SocketException exception)
        {
            throw new IOException($"Can't listen on {listen}: {exception.Message}", exception);
        }
    }
}
