using System.Threading.Channels;
using Graft.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

/// <summary>A receiver of webhooks on a free loopback port.</summary>
internal sealed class WebhookReceiver : IAsyncDisposable
{
    private readonly Channel<Request> _requests = Channel.CreateUnbounded<Request>();
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly WebApplication _web;

    private WebhookReceiver()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(static kestrel => kestrel.Listen(System.Net.IPAddress.Loopback, 0));
        _web = builder.Build();
        _web.Run(ServeAsync);
    }

    internal Uri Url => new($"{_web.Urls.First()}/hook?token=confidential");

    /// <summary>The statuses of the next responses, where -1 closes the connection. Later ones are 204.</summary>
    internal System.Collections.Concurrent.ConcurrentQueue<int> Statuses { get; } = new();

    /// <summary>The size above which a body gets status 413.</summary>
    internal int BodyBytesMax { get; set; } = int.MaxValue;

    internal static async Task<WebhookReceiver> StartAsync()
    {
        var receiver = new WebhookReceiver();
        await receiver._web.StartAsync(receiver._bound.Token);
        return receiver;
    }

    internal ValueTask<Request> NextAsync() => _requests.Reader.ReadAsync(_bound.Token);

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        _bound.Dispose();
    }

    private async Task ServeAsync(HttpContext context)
    {
        if (Statuses.TryDequeue(out int status) && status < 0)
        {
            context.Abort();
            return;
        }

        using var body = new StreamReader(context.Request.Body);
        IHeaderDictionary headers = context.Request.Headers;
        context.Response.StatusCode =
            status > 0 ? status
            : headers.ContentLength > BodyBytesMax ? 413
            : 204;
        context.Response.Headers.Location = "/redirected";
        context.Response.Headers.RetryAfter = status == 429 ? "90" : default;
        _requests.Writer.TryWrite(
            new Request(
                context.Request.Path,
                headers["webhook-id"].ToString(),
                headers["webhook-timestamp"].ToString(),
                headers["webhook-signature"].ToString(),
                await body.ReadToEndAsync(context.RequestAborted),
                context.Response.StatusCode
            )
        );
    }

    internal sealed record Request(
        string Path,
        string Id,
        string Timestamp,
        string Signatures,
        string Body,
        int Status
    );
}
