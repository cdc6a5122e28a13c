using System.Globalization;
using System.Net;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Sends a client's libSQL request to another node, and relays the response.</summary>
/// <param name="cluster">The ID of this node's cluster.</param>
/// <param name="network">Opens connections with the same transport and certificates that nodes use.</param>
internal sealed class HranaForwarder(string cluster, INetwork network) : IDisposable
{
    // Every node accepts this Host header.
    private const string Host = "localhost";

    /// <summary>Marks a forwarded request, to prevent loops. The value is the sender's cluster ID.</summary>
    internal const string ForwardedHeader = "X-Graft-Relayed";

    /// <summary>The first label of the client's host name, which a restarting node can't check itself.</summary>
    internal const string HostLabelHeader = "X-Graft-Host-Label";

    /// <summary>A response header with the login policy. It also confirms that the cluster ID was checked.</summary>
    internal const string PolicyHeader = "X-Graft-Relay-Policy";

    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly HttpRequestOptionsKey<NodeAddress> AddressOption = new("place");
    private static readonly string[] Sent =
    [
        "Authorization",
        "X-Libsql-Client-Version",
        IdempotencyKey.Header,
        HostLabelHeader,
        DatabaseSelector.Header,
        DatabaseSelector.BinaryHeader,
        DatabaseSelector.IdHeader,
    ];
    private static readonly string[] Returned =
    [
        "Content-Type",
        "WWW-Authenticate",
        "X-RQLITE-SERVED-BY",
        "X-Graft-Outcome",
        "X-Accel-Buffering",
        DatabaseSelector.IdHeader,
    ];

    // No timeout here: the node that holds the stream enforces the time limits.
    private readonly HttpClient _client = new(
        new SocketsHttpHandler
        {
            ConnectCallback = (context, cancellation) => ConnectAsync(network, context, cancellation),
            ConnectTimeout = ConnectMax,
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
        }
    )
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private int _forwarding;

    /// <summary>Whether a forwarded request is in progress.</summary>
    internal bool IsBusy => Volatile.Read(ref _forwarding) > 0;

    /// <summary>Forwards a request.</summary>
    /// <param name="context">The request.</param>
    /// <param name="body">The request body.</param>
    /// <param name="address">The other node.</param>
    /// <param name="canRunHere">Whether to return false if the other node doesn't accept the credentials.</param>
    /// <returns>False if the node is unreachable, in which case the request had no effect.</returns>
    /// <exception cref="HranaException">The response was lost.</exception>
    internal async Task<bool> TryForwardAsync(
        HttpContext context,
        HttpContent body,
        NodeAddress address,
        bool canRunHere
    )
    {
        using HttpRequestMessage request = CreateRequest(HttpMethod.Post, address, context.Request.Path);
        foreach (string name in Sent.Where(context.Request.Headers.ContainsKey))
        {
            request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)context.Request.Headers[name]);
        }

        request.Content = body;
        Interlocked.Increment(ref _forwarding);

        // A driver can resolve a lost response, so a failover is better for it than a wait for a frozen node.
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        Task watch = DriverPaths.Match(context.Request) ? CancelWhenSilentAsync(address, abandon) : Task.CompletedTask;
        try
        {
            using HttpResponseMessage response = await _client.SendAsync(
                request,
                HttpCompletionOption.ResponseHeadersRead,
                abandon.Token
            );

            // Cookies aren't forwarded, and a proof is valid on only one node.
            if (canRunHere && response.StatusCode == HttpStatusCode.Unauthorized)
            {
                return false;
            }

            context.Response.StatusCode = (int)response.StatusCode;
            foreach (string name in Returned)
            {
                if (
                    response.Headers.NonValidated.TryGetValues(name, out var values)
                    || response.Content.Headers.NonValidated.TryGetValues(name, out values)
                )
                {
                    context.Response.Headers[name] = values.ToArray();
                }
            }

            context.Response.ContentLength = response.Content.Headers.ContentLength;
            await using Stream responseBody = await response.Content.ReadAsStreamAsync(abandon.Token);
            await responseBody.CopyToAsync(context.Response.Body, abandon.Token);
            return true;
        }
        catch (HttpRequestException lost) when (lost.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return false;
        }
        catch (OperationCanceledException canceled) when (canceled.InnerException is TimeoutException)
        {
            // Only connecting has a timeout.
            return false;
        }
        catch (Exception lost)
            when (!context.Response.HasStarted
                && (
                    lost is HttpRequestException or IOException
                    || (lost is OperationCanceledException && !context.RequestAborted.IsCancellationRequested)
                )
            )
        {
            throw new HranaException(
                "OUTCOME_UNKNOWN",
                $"the request was forwarded to the node at {address}, but the response was lost. "
                    + "The outcome is unknown. If you sent COMMIT, check whether it was applied"
            )
            {
                Status = StatusCodes.Status504GatewayTimeout,
            };
        }
        finally
        {
            Interlocked.Decrement(ref _forwarding);
            await abandon.CancelAsync();
            await watch;
        }
    }

    public void Dispose() => _client.Dispose();

    private HttpRequestMessage CreateRequest(HttpMethod method, NodeAddress address, PathString path)
    {
        var request = new HttpRequestMessage(
            method,
            string.Create(CultureInfo.InvariantCulture, $"http://{address}{path}")
        );
        request.Options.Set(AddressOption, address);
        request.Headers.Host = Host;
        request.Headers.Add(ForwardedHeader, cluster);
        return request;
    }

    /// <summary>Returns the first node that is ready, or else the first that is running, or null.</summary>
    /// <remarks>
    /// The node must confirm our cluster and login policy. An outdated address may belong to any server, and policies
    /// differ while authentication is being enabled. Nodes before 0.5.0 confirm neither.
    /// </remarks>
    internal async Task<NodeAddress?> ChooseAsync(IReadOnlyList<NodeAddress> addresses, string policy)
    {
        // During a leadership transfer, no node may be ready.
        foreach (string probe in (string[])["/readyz", "/health"])
        {
            foreach (NodeAddress address in addresses)
            {
                if (await PassesAsync(address, probe, policy))
                {
                    return address;
                }
            }
        }

        return null;
    }

    // Any reaction to a probe counts, because a stopping node closes its port but still completes its requests.
    private async Task CancelWhenSilentAsync(NodeAddress address, CancellationTokenSource forwarding)
    {
        while (true)
        {
            await Task.Delay(ProbeInterval, forwarding.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (forwarding.IsCancellationRequested)
            {
                return;
            }

            using HttpRequestMessage probe = CreateRequest(HttpMethod.Get, address, DriverPaths.Json);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(forwarding.Token);
            timeout.CancelAfter(ConnectMax);
            try
            {
                (await _client.SendAsync(probe, timeout.Token)).Dispose();
            }
            catch (HttpRequestException)
            {
                // If the node has died, the forwarded request fails too.
            }
            catch (Exception silent) when (silent is OperationCanceledException or ObjectDisposedException)
            {
                await forwarding.CancelAsync();
            }
        }
    }

    private async Task<bool> PassesAsync(NodeAddress address, string probe, string policy)
    {
        using HttpRequestMessage request = CreateRequest(HttpMethod.Get, address, probe);
        using var timeout = new CancellationTokenSource(ConnectMax);
        try
        {
            using HttpResponseMessage response = await _client.SendAsync(request, timeout.Token);
            return response.IsSuccessStatusCode
                && response.Headers.NonValidated.TryGetValues(PolicyHeader, out var confirmed)
                && confirmed.ToString() == policy;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }

    private static async ValueTask<Stream> ConnectAsync(
        INetwork network,
        SocketsHttpConnectionContext context,
        CancellationToken cancellation
    )
    {
        context.InitialRequestMessage.Options.TryGetValue(AddressOption, out NodeAddress address);
        return new ConnectionStream(await network.ConnectAsync(address, cancellation));
    }
}
