using System.Globalization;
using Graft.Consensus;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Forwards requests to the node that holds their stream. A load balancer may send them to any node, and redirecting
/// with <c>base_url</c> doesn't work because the Go and Rust clients keep that address forever.
/// </summary>
/// <param name="cluster">Provides the nodes' addresses.</param>
/// <param name="network">Opens connections with the same transport and certificates that nodes use.</param>
internal sealed class HranaRelay(ClusterView cluster, INetwork network) : IDisposable
{
    // Every node accepts this Host header.
    private const string Host = "localhost";

    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(3);
    private static readonly HttpRequestOptionsKey<NodeAddress> AddressOption = new("place");
    private static readonly string[] Sent = ["Authorization", "X-Libsql-Client-Version", IdempotencyKey.Header];
    private static readonly string[] Returned =
    [
        "Content-Type",
        "WWW-Authenticate",
        "X-RQLITE-SERVED-BY",
        "X-Graft-Outcome",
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

    /// <summary>Forwards a request to another node and relays the response.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="body">The request body.</param>
    /// <param name="owner">The node that holds the stream.</param>
    /// <returns>False if the node isn't a member or is unreachable, in which case the request had no effect.</returns>
    /// <exception cref="HranaException">The response was lost.</exception>
    internal async Task<bool> TryForwardAsync(RequestContext exchange, ReadOnlyMemory<byte> body, NodeId owner)
    {
        if (cluster.Find(await cluster.Group.StatusAsync(), owner) is not { } address)
        {
            return false;
        }

        using var request = new HttpRequestMessage(
            HttpMethod.Post,
            string.Create(CultureInfo.InvariantCulture, $"http://{address}{exchange.Request.Path}")
        );
        request.Options.Set(AddressOption, address);
        request.Headers.Host = Host;
        foreach (string name in Sent.Where(exchange.Request.Headers.ContainsKey))
        {
            request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)exchange.Request.Headers[name]);
        }

        request.Content = new ReadOnlyMemoryContent(body);
        try
        {
            using HttpResponseMessage response = await _client.SendAsync(
                request,
                HttpCompletionOption.ResponseHeadersRead,
                exchange.Aborted
            );
            exchange.Response.StatusCode = (int)response.StatusCode;
            foreach (string name in Returned)
            {
                if (
                    response.Headers.NonValidated.TryGetValues(name, out var values)
                    || response.Content.Headers.NonValidated.TryGetValues(name, out values)
                )
                {
                    exchange.Response.Headers[name] = values.ToArray();
                }
            }

            exchange.Response.ContentLength = response.Content.Headers.ContentLength;
            await using Stream responseBody = await response.Content.ReadAsStreamAsync(exchange.Aborted);
            await responseBody.CopyToAsync(exchange.Response.Body, exchange.Aborted);
            return true;
        }
        catch (HttpRequestException lost) when (lost.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return false;
        }
        catch (Exception lost) when (lost is HttpRequestException or IOException && !exchange.Response.HasStarted)
        {
            throw new HranaException(
                "OUTCOME_UNKNOWN",
                $"the request was forwarded to node {owner}, which holds the stream, but the response was lost. "
                    + "The outcome is unknown. If you sent COMMIT, check whether it was applied"
            )
            {
                Status = StatusCodes.Status504GatewayTimeout,
            };
        }
    }

    public void Dispose() => _client.Dispose();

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
