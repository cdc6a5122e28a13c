using System.Buffers.Binary;
using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Handles the framing of one gRPC call (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
/// </summary>
internal static class RpcCall
{
    private const string ContentType = "application/grpc";

    // The message prefix: the compressed flag and the length.
    private const int HeadBytes = 5;

    private static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(1);

    /// <summary>Serves a gRPC call and reports failures as a gRPC status.</summary>
    /// <param name="exchange">The request, whose caller is authenticated and has the route's permission.</param>
    /// <param name="handler">Reads the request message and writes the response message.</param>
    internal static async Task ServeAsync(
        RequestContext exchange,
        Func<ReadOnlyMemory<byte>, ProtobufWriter, Task> handler
    )
    {
        if (
            !HttpProtocol.IsHttp2(exchange.Request.Protocol)
            || exchange.Request.ContentType?.StartsWith(ContentType, StringComparison.Ordinal) != true
        )
        {
            throw new RequestRefusedException(
                StatusCodes.Status415UnsupportedMediaType,
                "this endpoint accepts only gRPC calls (HTTP/2 with Content-Type: application/grpc)"
            );
        }

        exchange.Response.ContentType = ContentType;
        RpcRefusal refusal;
        try
        {
            using var message = new PooledBufferWriter();
            ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
            await handler(Unpack(body), new ProtobufWriter(message));
            byte[] head = new byte[HeadBytes];
            BinaryPrimitives.WriteUInt32BigEndian(head.AsSpan(1), checked((uint)message.WrittenCount));
            await exchange.Response.BodyWriter.WriteAsync(head, exchange.Aborted);
            await message.SendAsync(exchange.Response.BodyWriter, exchange.Aborted);
            exchange.Response.AppendTrailer("grpc-status", "0");
            return;
        }
        catch (HranaException malformed)
        {
            refusal = RpcRefusal.Of(
                new RequestRefusedException($"the request message does not match graft.proto: {malformed.Message}")
            );
        }
        catch (Exception failure) when (Failures.IsKnown(failure) && !exchange.Aborted.IsCancellationRequested)
        {
            refusal = RpcRefusal.Of(failure);
        }

        await refusal.WriteAsync(exchange.Response);
    }

    /// <summary>
    /// Returns the call's timeout, reduced slightly so that the response still arrives in time. Zero if the caller set
    /// none.
    /// </summary>
    internal static TimeSpan TimeoutOf(HttpRequest request)
    {
        string text = request.Headers["grpc-timeout"].ToString();
        if (
            text.Length is < 2 or > 9
            || !uint.TryParse(text[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out uint count)
        )
        {
            return TimeSpan.Zero;
        }

        TimeSpan unit = text[^1] switch
        {
            'H' => TimeSpan.FromHours(1),
            'M' => TimeSpan.FromMinutes(1),
            'S' => TimeSpan.FromSeconds(1),
            'm' => TimeSpan.FromMilliseconds(1),
            'u' => TimeSpan.FromMicroseconds(1),
            _ => TimeSpan.Zero,
        };
        double maxCount = TimeoutMax / (unit == TimeSpan.Zero ? TimeoutMax : unit);
        return unit * Math.Min(count, maxCount) * 0.9;
    }

    private static ReadOnlyMemory<byte> Unpack(ReadOnlyMemory<byte> body)
    {
        if (body.Length < HeadBytes || BinaryPrimitives.ReadUInt32BigEndian(body.Span[1..]) != body.Length - HeadBytes)
        {
            throw new RequestRefusedException("the request body must contain exactly one gRPC message");
        }

        return body.Span[0] == 0
            ? body[HeadBytes..]
            : throw new RequestRefusedException(
                StatusCodes.Status501NotImplemented,
                "compressed gRPC messages are not supported; disable compression in the client"
            );
    }
}
