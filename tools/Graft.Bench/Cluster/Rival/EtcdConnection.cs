using System.Buffers.Binary;
using System.Net;
using Google.Protobuf;

namespace Graft.Bench.Cluster.Rival;

/// <summary>A minimal gRPC client for one etcd member, over HTTP/2 without TLS.</summary>
/// <remarks>
/// A message is framed as <c>compressed u8 (0) · length u32, big-endian · message</c>. The trailers carry the call's
/// status.
/// </remarks>
internal sealed class EtcdConnection(int port) : IDisposable
{
    private const int HeadBytes = 5;

    // Shared by all clients, like the connections to Graft nodes. SocketsHttpHandler opens a second connection only at
    // the server's stream limit.
    private readonly HttpMessageInvoker _http = new(
        new SocketsHttpHandler
        {
            EnableMultipleHttp2Connections = true,
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
        }
    );

    internal Uri Put { get; } = new($"http://127.0.0.1:{port}/etcdserverpb.KV/Put");

    internal Uri Range { get; } = new($"http://127.0.0.1:{port}/etcdserverpb.KV/Range");

    internal Uri Status { get; } = new($"http://127.0.0.1:{port}/etcdserverpb.Maintenance/Status");

    internal static byte[] Frame(IMessage message)
    {
        int size = message.CalculateSize();
        byte[] frame = new byte[HeadBytes + size];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), size);
        message.WriteTo(frame.AsSpan(HeadBytes));
        return frame;
    }

    /// <param name="method">One of this connection's method URIs.</param>
    /// <param name="frame">A framed message.</param>
    /// <param name="parser">The parser for the response.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="EtcdCallException">The server returned an error.</exception>
    /// <exception cref="HttpRequestException">No response was received.</exception>
    internal async Task<T> CallAsync<T>(
        Uri method,
        byte[] frame,
        MessageParser<T> parser,
        CancellationToken cancellation
    )
        where T : IMessage<T>
    {
        using var content = new ByteArrayContent(frame);
        content.Headers.TryAddWithoutValidation("content-type", "application/grpc");
        using var request = new HttpRequestMessage(HttpMethod.Post, method)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };
        request.Headers.TryAddWithoutValidation("te", "trailers");
        using HttpResponseMessage response = await _http.SendAsync(request, cancellation);
        byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation);

        // An error without a body carries its status in the headers instead of in trailers.
        string status = First(response.TrailingHeaders, "grpc-status")
            ?? First(response.Headers, "grpc-status")
            ?? $"HTTP {(int)response.StatusCode}";
        if (status != "0")
        {
            throw new EtcdCallException(
                status,
                First(response.TrailingHeaders, "grpc-message") ?? First(response.Headers, "grpc-message") ?? ""
            );
        }

        return
            body.Length >= HeadBytes
            && body[0] == 0
            && BinaryPrimitives.ReadInt32BigEndian(body.AsSpan(1)) == body.Length - HeadBytes
            ? parser.ParseFrom(body.AsSpan(HeadBytes))
            : throw new EtcdCallException(status, $"The response of {body.Length} bytes is not a valid gRPC message.");
    }

    /// <summary>Returns the member's metrics in the Prometheus text format.</summary>
    internal async Task<string> MetricsAsync()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri($"http://127.0.0.1:{port}/metrics"));
        using HttpResponseMessage response = await _http.SendAsync(request, CancellationToken.None);
        return await response.Content.ReadAsStringAsync();
    }

    public void Dispose() => _http.Dispose();

    private static string? First(System.Net.Http.Headers.HttpHeaders headers, string name) =>
        headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : null;
}
