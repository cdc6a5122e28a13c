using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Graft.Run.Tests;

/// <summary>A typical web application that is unaware of Graft and listens on 127.0.0.1.</summary>
internal sealed class WebProgram : IAsyncDisposable
{
    private readonly WebApplication _web;

    private WebProgram(WebApplication web) => (_web, Port) = (web, new Uri(web.Urls.First()).Port);

    internal int Port { get; }

    internal static async Task<WebProgram> StartAsync(RequestDelegate serve, int port = 0)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.Limits.MaxRequestBodySize = null;
                kestrel.Listen(IPAddress.Loopback, port, static listen => listen.Protocols = HttpProtocols.Http1);
            });
        WebApplication web = builder.Build();
        web.UseWebSockets();
        web.Run(serve);
        await web.StartAsync(TestContext.Current.CancellationToken);
        return new WebProgram(web);
    }

    public async ValueTask DisposeAsync()
    {
        await _web.StopAsync(new CancellationToken(canceled: true));
        await _web.DisposeAsync();
    }
}
