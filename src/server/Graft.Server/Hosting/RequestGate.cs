using System.Net;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Admits requests: only those with an allowed Host and origin, and none once the server has drained.
/// </summary>
internal sealed class RequestGate : IDisposable
{
    private const int FewRequests = 2;

    private readonly HashSet<string> _hosts = new(StringComparer.OrdinalIgnoreCase) { "localhost" };
    private readonly string _ownHost;
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private int _inside;
    private int _late;
    private long _enteredAt;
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

        _ownHost = (options.Advertised ?? options.Listen).Host;
        Origins = new OriginPolicy(options.AllowedOrigins);
        Domain = new DatabaseDomain(options.DatabaseDomain);
    }

    internal DatabaseDomain Domain { get; }

    internal OriginPolicy Origins { get; }

    /// <summary>Canceled after the stop delay, to end requests that would otherwise run indefinitely.</summary>
    internal CancellationToken Closing => _closing.Token;

    /// <summary>Whether the server is draining, that is, still serving clients but steering them elsewhere.</summary>
    internal bool IsDraining => _isDraining;

    /// <summary>Returns whether the node can't serve data requests yet, but expects to.</summary>
    internal Func<bool> IsStarting { get; set; } = static () => true;

    /// <summary>The time since the last request arrived.</summary>
    internal TimeSpan IdleFor => TimeProvider.System.GetElapsedTime(Volatile.Read(ref _enteredAt));

    /// <summary>Whether every request has ended and released its memory.</summary>
    internal bool IsIdle => Volatile.Read(ref _inside) == 0;

    /// <summary>Whether few enough requests are in progress that each can have a dedicated thread.</summary>
    internal bool IsQuiet => Volatile.Read(ref _inside) - CountStreams() <= FewRequests;

    /// <summary>Counts the requests in progress that are idle: streams of row changes, and drivers' sockets.</summary>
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
            && !Domain.Contains(host)
            && !IPAddress.TryParse(host.Trim('[', ']'), out _)
        )
        {
            return (
                421,
                $"host '{host}' is not allowed. Start the node with --allow-host {host}, or add the host to "
                    + "ServerOptions.AllowedHosts. If host names such as NAME.DOMAIN are meant to select a database, "
                    + "use --database-domain DOMAIN instead"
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
    /// Returns the first label of a request's host name, by which a client of libSQL's server may mean to select a
    /// database. Returns null if the operator has configured the meaning of host names.
    /// </summary>
    internal string? FindHostLabel(HttpRequest request)
    {
        if (Domain.IsConfigured)
        {
            return null;
        }

        string host = request.Host.Host;
        return
            host.IndexOf('.', StringComparison.Ordinal) is > 0 and int dot
            && !host.Equals(_ownHost, StringComparison.OrdinalIgnoreCase)
            && !IPAddress.IsValid(host)
            ? host[..dot]
            : (string?)request.Headers[HranaForwarder.HostLabelHeader];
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

    /// <param name="isLate">Whether the request has arrived after <see cref="EndStreamsAsync"/>.</param>
    /// <returns>False once the gate is closed. If true, the caller must call <see cref="Leave"/>.</returns>
    internal bool TryEnter(out bool isLate)
    {
        lock (_gate)
        {
            isLate = _closing.IsCancellationRequested;
            if (!_isClosed)
            {
                (_inside, _late) = (_inside + 1, _late + (isLate ? 1 : 0));
                _enteredAt = TimeProvider.System.GetTimestamp();
            }

            return !_isClosed;
        }
    }

    internal void Leave(bool isLate)
    {
        lock (_gate)
        {
            (_inside, _late) = (_inside - 1, _late - (isLate ? 1 : 0));
        }
    }

    /// <summary>Counts the requests in progress that arrived before and after <see cref="EndStreamsAsync"/>.</summary>
    internal (int Early, int Late) Count()
    {
        lock (_gate)
        {
            return (_inside - _late, _late);
        }
    }

    /// <summary>Sets <see cref="IsDraining"/>.</summary>
    internal void BeginDraining() => _isDraining = true;

    /// <summary>Cancels <see cref="Closing"/>.</summary>
    internal Task EndStreamsAsync() => _closing.CancelAsync();

    /// <summary>Stops admitting requests.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    public void Dispose() => _closing.Dispose();
}
