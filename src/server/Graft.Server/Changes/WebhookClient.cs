using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Signs and posts webhook messages. Calls only allowed hosts, directly, and follows no redirects.</summary>
/// <param name="hosts">The node's <see cref="ServerOptions.WebhookHosts"/>.</param>
/// <param name="time">The clock for timestamps and the timeout.</param>
internal sealed class WebhookClient(IReadOnlyList<string> hosts, TimeProvider time) : IDisposable
{
    // Standard Webhooks recommends 15 to 30 seconds.
    internal static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(30);

    // Most nodes never send a message.
    private readonly Lazy<HttpMessageInvoker> _http = new(static () =>
        new HttpMessageInvoker(
            new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseProxy = false,
                UseCookies = false,
                ActivityHeadersPropagator = null,
                ConnectTimeout = AttemptTimeout,

                // Picks up DNS changes.
                PooledConnectionLifetime = TimeSpan.FromMinutes(2),
            }
        )
    );

    private long _delivered;
    private long _failed;

    /// <summary>The number of messages that receivers have acknowledged.</summary>
    internal long Delivered => Interlocked.Read(ref _delivered);

    /// <summary>The number of failed attempts.</summary>
    internal long Failed => Interlocked.Read(ref _failed);

    public void Dispose()
    {
        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }
    }

    /// <summary>Makes one attempt. Returns null if the receiver has acknowledged the message.</summary>
    internal async Task<WebhookFailure?> SendAsync(
        Webhook webhook,
        WebhookMessage message,
        CancellationToken cancellation
    )
    {
        WebhookFailure? failure =
            Uri.TryCreate(webhook.Url, UriKind.Absolute, out Uri? url) && WebhookAllowList.Allows(hosts, url)
                ? await PostAsync(url, webhook, message, isRepeat: false, cancellation)
                : new WebhookFailure("the leader was started without --webhook-host for the receiver's host");
        Interlocked.Increment(ref failure is null ? ref _delivered : ref _failed);
        return failure;
    }

    private async Task<WebhookFailure?> PostAsync(
        Uri url,
        Webhook webhook,
        WebhookMessage message,
        bool isRepeat,
        CancellationToken cancellation
    )
    {
        DateTimeOffset now = time.GetUtcNow();
        long timestamp = now.ToUnixTimeSeconds();
        string signatures = message.Sign(webhook.Secret, timestamp);
        if (now < webhook.PreviousSecretExpires)
        {
            signatures += $" {message.Sign(webhook.PreviousSecret, timestamp)}";
        }

        using var request = new HttpRequestMessage(HttpMethod.Post, url);
        request.Content = new ReadOnlyMemoryContent(message.Body);
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        request.Headers.UserAgent.ParseAdd("Graft");
        request.Headers.Add("webhook-id", message.Id);
        request.Headers.Add("webhook-timestamp", timestamp.ToString(CultureInfo.InvariantCulture));
        request.Headers.Add("webhook-signature", signatures);
        using var timeout = new CancellationTokenSource(AttemptTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            // Unlike HttpClient, the invoker doesn't read the response body.
            using HttpResponseMessage response = await _http.Value.SendAsync(request, either.Token);
            return response.IsSuccessStatusCode ? null : Describe(response, now);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new WebhookFailure($"the receiver didn't respond within {AttemptTimeout.TotalSeconds} s");
        }
        catch (HttpRequestException failed)
            when (!isRepeat && failed.HttpRequestError is HttpRequestError.ResponseEnded or HttpRequestError.Unknown)
        {
            // The receiver may have closed a pooled connection just as the next part was sent.
            return await PostAsync(url, webhook, message, isRepeat: true, cancellation);
        }
        catch (HttpRequestException failed)
        {
            return new WebhookFailure(
                failed.HttpRequestError switch
                {
                    HttpRequestError.NameResolutionError => "the receiver's host name can't be resolved",
                    HttpRequestError.ConnectionError => "can't connect to the receiver",
                    HttpRequestError.SecureConnectionError =>
                        "the TLS handshake with the receiver failed; check the receiver's certificate",
                    _ => "the receiver closed the connection or sent an invalid response",
                }
            );
        }
    }

    private static WebhookFailure Describe(HttpResponseMessage response, DateTimeOffset now)
    {
        int status = (int)response.StatusCode;
        RetryConditionHeaderValue? retry = response.Headers.RetryAfter;
        return new WebhookFailure(
            string.Create(CultureInfo.InvariantCulture, $"the receiver responded with status {status}")
                + (status is >= 300 and < 400 ? ", and redirects aren't followed" : ""),
            IsFinal: response.StatusCode == HttpStatusCode.Gone,
            retry?.Delta ?? (retry?.Date - now) ?? default
        )
        {
            IsTooLarge = response.StatusCode == HttpStatusCode.RequestEntityTooLarge,
        };
    }
}
