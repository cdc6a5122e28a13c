using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Graft.Network;

namespace Graft.Run;

/// <summary>Connects to the application on another machine, through that machine's node port.</summary>
/// <param name="network">The transport between nodes, with their certificates.</param>
/// <param name="secret">Returns the current cluster secret, or null if this node has none.</param>
internal sealed class MachineDialer(INetwork network, Func<Credential?> secret) : IDisposable
{
    /// <summary>The value of the <c>Upgrade</c> header that requests a tunnel to the application.</summary>
    internal const string Protocol = "graft-program";

    /// <summary>The URL path at which a node accepts tunnels.</summary>
    internal const string Path = "/api/v1/program/connection";

    /// <summary>The query parameter for <see cref="AppTarget.WaitsForFiles"/>.</summary>
    internal const string WaitForFiles = "wait_for_files";

    /// <summary>The header that release 0.6.0 needs in the request and the response to use chunks.</summary>
    internal const string FramedOutput = "Graft-Framed-Output";

    private const int ReasonCharactersMax = 500;

    private static readonly TimeSpan ConnectionTimeout = TimeSpan.FromSeconds(3);
    private static readonly HttpRequestOptionsKey<NodeAddress> NodeAddressKey = new("place");

    // Connections are pooled, so the connection that fetched the authentication nonce is reused for the tunnel.
    private readonly HttpMessageInvoker _http = new(
        new SocketsHttpHandler
        {
            ConnectCallback = (context, cancellation) => OpenAsync(network, context, cancellation),
            ConnectTimeout = ConnectionTimeout,
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            ActivityHeadersPropagator = null,
        }
    );

    /// <summary>
    /// Connects to a port of the application on another machine. Waits if the application is still starting.
    /// </summary>
    /// <returns>Null if the application is not supposed to run there.</returns>
    /// <exception cref="IOException">
    /// The node is unreachable or refused the request. The message gives the reason.
    /// </exception>
    internal async ValueTask<ProgramStream?> ConnectAsync(
        NodeAddress node,
        AppTarget application,
        CancellationToken cancellation
    )
    {
        string target = string.Create(CultureInfo.InvariantCulture, $"{Path}?port={application.Port}");
        target += application.WaitsForFiles ? $"&{WaitForFiles}=true" : "";
        try
        {
            using HttpRequestMessage request = NewRequest(node, target);
            request.Headers.Authorization = await ProveAsync(node, target, cancellation);
            request.Headers.Connection.Add("Upgrade");
            request.Headers.Upgrade.Add(new ProductHeaderValue(Protocol));
            request.Headers.Add(FramedOutput, "true");

            HttpResponseMessage response = await _http.SendAsync(request, cancellation);
            if (response.StatusCode == HttpStatusCode.SwitchingProtocols)
            {
                var chunked = new ChunkedStream(await response.Content.ReadAsStreamAsync(cancellation), response);
                return new ProgramStream(chunked, chunked.EndAsync);
            }

            using (response)
            {
                return response.StatusCode == HttpStatusCode.Conflict
                    ? null
                    : throw new IOException(
                        $"The node at {node} failed to connect to the application: "
                            + await ExplainAsync(response, cancellation)
                    );
            }
        }
        catch (HttpRequestException exception)
        {
            throw new IOException(
                $"The node at {node} is unreachable: {(exception.InnerException ?? exception).Message}",
                exception
            );
        }
        catch (Exception exception) when (exception is JsonException or KeyNotFoundException or FormatException)
        {
            throw new IOException($"The server at {node} is not a Graft node.", exception);
        }
        catch (OperationCanceledException timeout) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"The node at {node} did not respond within {ConnectionTimeout.TotalSeconds} s.",
                timeout
            );
        }
    }

    /// <summary>Fetches a resource from another node's HTTP API, with the operator's permissions.</summary>
    /// <exception cref="IOException">The node is unreachable or refused the request.</exception>
    internal async Task<byte[]> GetAsync(
        NodeAddress node,
        string target,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            using HttpRequestMessage request = NewRequest(node, target);
            request.Headers.Authorization = await ProveAsync(node, target, deadline.Token);
            using HttpResponseMessage response = await _http.SendAsync(request, deadline.Token);
            return response.IsSuccessStatusCode
                ? await response.Content.ReadAsByteArrayAsync(deadline.Token)
                : throw new IOException(
                    $"The node at {node} responded: {await ExplainAsync(response, deadline.Token)}"
                );
        }
        catch (Exception exception)
            when (exception is HttpRequestException or JsonException
                || (exception is OperationCanceledException && !cancellation.IsCancellationRequested)
            )
        {
            throw new IOException($"The node at {node} is unreachable: {exception.Message}", exception);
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
        request.Options.Set(NodeAddressKey, node);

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
        context.InitialRequestMessage.Options.TryGetValue(NodeAddressKey, out NodeAddress address);
        return new ConnectionStream(await network.ConnectAsync(address, cancellation));
    }

    private static async Task<string> ExplainAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        string reason = await response.Content.ReadAsStringAsync(cancellation);
        return $"{(int)response.StatusCode} {reason[..Math.Min(reason.Length, ReasonCharactersMax)].Trim()}";
    }

    // Builds an Authorization header that proves knowledge of the cluster secret for this request only. The secret
    // itself is never sent.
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

        using HttpRequestMessage request = NewRequest(node, $"/api/v1/login/challenge?secret={credential.Name}");
        using HttpResponseMessage response = await _http.SendAsync(request, cancellation);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            throw new IOException(
                $"Could not get an authentication challenge from the node at {node}: "
                    + $"{await ExplainAsync(response, cancellation)}"
            );
        }

        using JsonDocument document = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancellation));
        JsonElement challenge = document.RootElement;
        return new AuthenticationHeaderValue(
            RequestProof.Scheme,
            RequestProof.Create(
                credential,
                challenge.GetProperty("nonce").GetBytesFromBase64(),
                challenge.GetProperty("salt").GetBytesFromBase64(),
                challenge.GetProperty("iterations").GetInt32(),
                HttpMethod.Get.Method,
                target
            )
        );
    }
}
