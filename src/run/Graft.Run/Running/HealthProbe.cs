using System.Globalization;

namespace Graft.Run;

/// <summary>
/// Checks the local application: with the <c>--health</c> request, or else by connecting to its first port.
/// </summary>
internal sealed class HealthProbe : IDisposable
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    // An application without a port counts as up if it doesn't exit within this time.
    private static readonly TimeSpan StartupTime = TimeSpan.FromSeconds(1);

    private readonly Uri? _url;
    private readonly int? _port;
    private readonly TimeSpan _timeout;
    private readonly HttpMessageInvoker _http;

    internal HealthProbe(ProgramOptions options)
        : this(options.Health?.Url, options.Doors is [var first, ..] ? first.Rule.ProgramPort : null, ProbeTimeout) { }

    /// <param name="url">The request to send, or null to only connect.</param>
    /// <param name="port">The port to connect to if there is no request.</param>
    /// <param name="timeout">The timeout of one check.</param>
    internal HealthProbe(Uri? url, int? port, TimeSpan timeout)
    {
        (_url, _port, _timeout) = (url, url?.Port ?? port, timeout);
        _http = new HttpMessageInvoker(
            new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                AllowAutoRedirect = false,
                ConnectCallback = static async (context, cancellation) =>
                    await LoopbackPort.ConnectAsync(context.DnsEndPoint.Port, cancellation)
                    ?? throw new IOException("The connection was refused."),
            }
        );
    }

    private string NotListening => string.Create(CultureInfo.InvariantCulture, $"nothing is listening on port {_port}");

    public void Dispose() => _http.Dispose();

    /// <summary>Returns null if the check passes, and otherwise the problem as a clause.</summary>
    internal async Task<string?> CheckAsync(CancellationToken cancellation)
    {
        if (_port is not { } port)
        {
            await Task.Delay(StartupTime, cancellation);
            return null;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(_timeout);
        try
        {
            if (_url is not null)
            {
                return await GetAsync(_url, timeout.Token);
            }

            await using ProgramStream? connection = await LoopbackPort.ConnectAsync(port, timeout.Token);
            return connection is null ? NotListening : null;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"port {port} did not respond within {_timeout.TotalSeconds} s"
            );
        }
    }

    // The result is visible to all users of the cluster, so it omits the query string and the response's text.
    private async Task<string?> GetAsync(Uri url, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        request.Headers.ConnectionClose = true;
        request.Headers.UserAgent.ParseAdd("graft-health");
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, cancellation);
            int status = (int)response.StatusCode;
            await DrainAsync(response, cancellation);
            return status is >= 200 and < 400
                ? null
                : string.Create(CultureInfo.InvariantCulture, $"GET {url.AbsolutePath} returned status {status}");
        }
        catch (HttpRequestException failure)
        {
            return failure.HttpRequestError == HttpRequestError.ConnectionError
                ? NotListening
                : $"GET {url.AbsolutePath} received no valid HTTP response";
        }
    }

    // Closing the connection early would fill the application's log with broken pipes. Only the status counts, though.
    private static async Task DrainAsync(HttpResponseMessage response, CancellationToken cancellation) =>
        await response
            .Content.CopyToAsync(Stream.Null, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
