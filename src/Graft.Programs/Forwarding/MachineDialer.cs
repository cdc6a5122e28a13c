using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Graft.Network;

namespace Graft.Programs;

/// <summary>Connects to the application on another machine, through that machine's node port.</summary>
/// <param name="network">The transport between nodes, with their certificates.</param>
/// <param name="secret">Returns the current cluster secret, or null if this node has none.</param>
internal sealed class MachineDialer(INetwork network, Func<Credential?> secret) : IDisposable
{
    /// <summary>The value of the <c>Upgrade</c> header that requests a tunnel to the application.</summary>
    internal const string Protocol = "graft-program";

    /// <summary>The URL path at which a node accepts tunnels.</summary>
    internal const string Path = "/api/v1/program/connection";

    private const int ReasonCharactersMax = 500;

    private static readonly TimeSpan ReachMax = TimeSpan.FromSeconds(3);
    private static readonly HttpRequestOptionsKey<NodeAddress> Place = new("place");

    // Connections are pooled, so the one that fetched the nonce is reused for the tunnel.
    private readonly HttpMessageInvoker _http = new(
        new SocketsHttpHandler
        {
            ConnectCallback = (context, cancellation) => OpenAsync(network, context, cancellation),
            ConnectTimeout = ReachMax,
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            ActivityHeadersPropagator = null,
        }
    );

    /// <summary>Connects to a port of the application, waiting if it is still starting on that machine.</summary>
    /// <returns>Null if the application is not supposed to run there.</returns>
    /// <exception cref="IOException">
    /// The node is unreachable or refused the request. The message gives the reason.
    /// </exception>
    internal async ValueTask<ProgramStream?> ConnectAsync(NodeAddress node, int port, CancellationToken cancellation)
    {
        string target = string.Create(CultureInfo.InvariantCulture, $"{Path}?port={port}");
        try
        {
            using HttpRequestMessage request = NewRequest(node, target);
            request.Headers.Authorization = await ProveAsync(node, target, cancellation);
            request.Headers.Connection.Add("Upgrade");
            request.Headers.Upgrade.Add(new ProductHeaderValue(Protocol));
            HttpResponseMessage response = await _http.SendAsync(request, cancellation);
            if (response.StatusCode == HttpStatusCode.SwitchingProtocols)
            {
                var pieces = new ChunkedStream(await response.Content.ReadAsStreamAsync(cancellation), response);
                return new ProgramStream(pieces, pieces.EndAsync);
            }

            using (response)
            {
                return response.StatusCode == HttpStatusCode.Conflict
                    ? null
                    : throw new IOException(
                        $"The node at {node} doesn't connect to the program: "
                            + await ExplainAsync(response, cancellation)
                    );
            }
        }
        catch (HttpRequestException unreached)
        {
            throw new IOException(
                $"The node at {node} can't be reached: {(unreached.InnerException ?? unreached).Message}",
                unreached
            );
        }
        catch (Exception other) when (other is JsonException or KeyNotFoundException or FormatException)
        {
            throw new IOException($"What answers at {node} is no node of Graft.", other);
        }
        catch (OperationCanceledException late) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException($"The node at {node} hasn't answered within {ReachMax.TotalSeconds} s.", late);
        }
    }

    public void Dispose() => _http.Dispose();

    private static HttpRequestMessage NewRequest(NodeAddress node, string target)
    {
        var request = new HttpRequestMessage(HttpMethod.Get, $"http://{node}{target}")
        {
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        request.Options.Set(Place, node);

        // Every node accepts this host name.
        request.Headers.Host = "localhost";
        return request;
    }

    private static async ValueTask<Stream> OpenAsync(
        INetwork network,
        SocketsHttpConnectionContext context,
        CancellationToken cancellation
    )
    {
        context.InitialRequestMessage.Options.TryGetValue(Place, out NodeAddress address);
        return new ConnectionStream(await network.ConnectAsync(address, cancellation));
    }

    private static async Task<string> ExplainAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        string reason = await response.Content.ReadAsStringAsync(cancellation);
        return $"{(int)response.StatusCode} {reason[..Math.Min(reason.Length, ReasonCharactersMax)].Trim()}";
    }

    // Sends a proof bound to this request instead of the secret.
    private async Task<AuthenticationHeaderValue?> ProveAsync(
        NodeAddress node,
        string target,
        CancellationToken cancellation
    )
    {
        if (secret() is not { } credential)
        {
            return null;
        }

        using HttpRequestMessage question = NewRequest(node, $"/api/v1/login/challenge?secret={credential.Name}");
        using HttpResponseMessage answer = await _http.SendAsync(question, cancellation);
        if (answer.StatusCode != HttpStatusCode.OK)
        {
            throw new IOException($"The node at {node} takes no login: {await ExplainAsync(answer, cancellation)}");
        }

        using JsonDocument document = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(cancellation));
        JsonElement asked = document.RootElement;
        return new AuthenticationHeaderValue(
            RequestProof.Scheme,
            RequestProof.Create(
                credential,
                asked.GetProperty("nonce").GetBytesFromBase64(),
                asked.GetProperty("salt").GetBytesFromBase64(),
                asked.GetProperty("iterations").GetInt32(),
                HttpMethod.Get.Method,
                target
            )
        );
    }
}
