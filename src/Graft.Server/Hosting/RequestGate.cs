using System.Net;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Admits requests: only those with an allowed Host and origin, and none while the server is stopping.
/// </summary>
internal sealed class RequestGate : IDisposable
{
    private const int FewRequests = 2;

    private readonly HashSet<string> _hosts = new(StringComparer.OrdinalIgnoreCase) { "localhost" };
    private readonly TaskCompletionSource _empty = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private int _inside;
    private bool _isClosed;
    private volatile bool _isDraining;

    internal RequestGate(ServerOptions options)
    {
        _hosts.UnionWith(options.AllowedHosts);
        _hosts.Add(options.Listen.Host);
        if (options.Advertised is { } advertised)
        {
            _hosts.Add(advertised.Host);
        }

        Origins = new OriginPolicy(options.AllowedOrigins);
    }

    internal OriginPolicy Origins { get; }

    /// <summary>Canceled when the gate closes, to end requests that would otherwise run indefinitely.</summary>
    internal CancellationToken Closing => _closing.Token;

    /// <summary>Whether the server is draining, that is, still serving clients but steering them elsewhere.</summary>
    internal bool IsDraining => _isDraining;

    /// <summary>Whether few enough requests are in progress that each can have a dedicated thread.</summary>
    internal bool IsQuiet => Volatile.Read(ref _inside) - CountStreams() <= FewRequests;

    /// <summary>Counts the requests in progress that are streams of row changes, which are mostly idle.</summary>
    internal Func<int> CountStreams { get; set; } = static () => 0;

    /// <summary>
    /// Validates the Host and Origin headers. Returns the status and reason for a rejection, or null to accept.
    /// </summary>
    /// <remarks>
    /// The host check protects browsers against DNS rebinding, where a page's own name is made to resolve to this
    /// server. Browsers send Host with every request and a page can't prevent that. So a request without Host is from
    /// an HTTP/1.0 client, such as a health check, and passes the host check. The origin is still checked.
    /// </remarks>
    /// <param name="host">The request's host without the port, or empty.</param>
    /// <param name="authority">The host with the port.</param>
    /// <param name="origin">The Origin header, or empty.</param>
    internal (int Status, string Why)? ValidateHost(string host, string authority, string origin)
    {
        if (
            host.Length > 0
            && !_hosts.Contains("*")
            && !_hosts.Contains(host)
            && !IPAddress.TryParse(host.Trim('[', ']'), out _)
        )
        {
            return (
                421,
                $"host '{host}' is not allowed. Start the node with --allow-host {host}, or add the host to "
                    + "ServerOptions.AllowedHosts"
            );
        }

        return OriginPolicy.IsOwn(origin, authority) || Origins.Allows(origin)
            ? null
            : (
                403,
                $"origin '{origin}' is not allowed. Start the node with --allow-origin {origin}, or add the origin to "
                    + "ServerOptions.AllowedOrigins"
            );
    }

    /// <summary>
    /// Validates a browser's cross-site request. Returns the status and reason for a rejection, or null to accept.
    /// </summary>
    /// <remarks>
    /// For an image, a form or a link, browsers send no Origin and the page never sees the response. But the request is
    /// still made, and a query costs time. So check the fetch metadata (https://www.w3.org/TR/fetch-metadata), which
    /// browsers send to localhost and over HTTPS. Following a link is allowed to any path except the data endpoints.
    /// </remarks>
    /// <param name="headers">The request headers.</param>
    /// <param name="path">The request path.</param>
    internal (int Status, string Why)? ValidateSite(IHeaderDictionary headers, string path)
    {
        bool isElsewhere = headers["Sec-Fetch-Site"].ToString() is "cross-site" or "same-site";
        return
            !isElsewhere
            || headers.Origin.Count > 0
            || Origins.AllowsAny
            || (
                headers["Sec-Fetch-Mode"] == "navigate"
                && path is not ("/dump" or EventSourceRetry.ChangesPath)
                && !path.StartsWith("/db", StringComparison.Ordinal)
            )
            ? null
            : (
                403,
                "cross-site requests are not allowed. Use fetch() from an origin that --allow-origin or "
                    + "ServerOptions.AllowedOrigins lists, or enter this URL directly in the browser's address bar"
            );
    }

    /// <returns>False once the gate is closed. If true, the caller must call <see cref="Leave"/>.</returns>
    internal bool TryEnter()
    {
        lock (_gate)
        {
            _inside += _isClosed ? 0 : 1;
            return !_isClosed;
        }
    }

    internal void Leave()
    {
        lock (_gate)
        {
            _inside--;
            SignalIfEmpty_NeedsLock();
        }
    }

    /// <summary>Drains for a while: steers clients elsewhere but keeps serving them.</summary>
    /// <remarks>
    /// Kubernetes removes an endpoint while the node is stopping, not before, so requests keep arriving.
    /// </remarks>
    internal async Task LingerAsync(TimeSpan delay, TimeProvider time)
    {
        if (delay > TimeSpan.Zero)
        {
            _isDraining = true;
            await Task.Delay(delay, time, CancellationToken.None);
        }
    }

    /// <summary>Stops admitting requests.</summary>
    /// <remarks>Completes once all requests in progress have finished.</remarks>
    internal async Task CloseAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            SignalIfEmpty_NeedsLock();
        }

        await _closing.CancelAsync();
        await _empty.Task;
    }

    public void Dispose() => _closing.Dispose();

    private void SignalIfEmpty_NeedsLock()
    {
        if (_isClosed && _inside == 0)
        {
            _empty.TrySetResult();
        }
    }
}
