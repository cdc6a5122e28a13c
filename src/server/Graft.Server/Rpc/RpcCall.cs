using System.Buffers.Binary;
using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Handles the framing of one gRPC call (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
/// </summary>
/// <remarks>
/// Grpc.AspNetCore isn't used here. It buffers a request message before any service code runs, whereas the server must
/// first reserve the message's size from the memory budget that all protocols share. It also requires endpoint routing,
/// which every node would have to set up at startup.
/// </remarks>
internal static class RpcCall
{
    private const string ContentType = "application/grpc";

    // The message prefix: the compressed flag and the length.
    private const int HeadBytes = 5;

    private static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(1);

    internal static bool IsCall(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol)
        && request.ContentType?.StartsWith(ContentType, StringComparison.Ordinal) == true;

    /// <summary>Fails a call that hasn't reached its handler.</summary>
    internal static void Refuse(HttpResponse response, Exception failure)
    {
        response.ContentType = ContentType;
        WriteStatus(response, RpcStatuses.Of(failure));
    }

    /// <summary>Serves a gRPC call and reports failures as a gRPC status.</summary>
    /// <param name="exchange">The request, whose caller is authenticated and has the route's permission.</param>
    /// <param name="parser">Parses the request message.</param>
    /// <param name="handler">Returns the response message.</param>
    /// <param name="isReading">Whether the handler changes nothing.</param>
    internal static async Task ServeAsync<TRequest>(
        RequestContext exchange,
        MessageParser<TRequest> parser,
        Func<RequestContext, TRequest, Task<IMessage>> handler,
        bool isReading
    )
        where TRequest : IMessage<TRequest>
    {
        if (!IsCall(exchange.Request))
        {
            throw new RequestRefusedException(
                StatusCodes.Status415UnsupportedMediaType,
                "this endpoint accepts only gRPC calls (HTTP/2 with Content-Type: application/grpc)"
            );
        }

        exchange.Response.ContentType = ContentType;
        try
        {
            using var message = new PooledBufferWriter();
            ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();
            IMessage response = await handler(exchange, parser.ParseFrom(Unpack(body).Span));
            response.WriteTo(message);
            byte[] head = new byte[HeadBytes];
            BinaryPrimitives.WriteUInt32BigEndian(head.AsSpan(1), checked((uint)message.WrittenCount));
            await exchange.Response.BodyWriter.WriteAsync(head, exchange.Aborted);
            await message.SendAsync(exchange.Response.BodyWriter, exchange.Aborted);
            exchange.Response.AppendTrailer("grpc-status", "0");
        }
        catch (OutOfMemoryException) when (!exchange.Response.HasStarted)
        {
            WriteStatus(
                exchange.Response,
                isReading
                    ? RpcStatuses.Of(Failures.OutOfMemoryWithoutEffect())
                    : new RpcException(new Status(StatusCode.Unknown, Failures.OutOfMemory))
            );
        }
        catch (InvalidProtocolBufferException malformed)
        {
            string text = $"the request message does not match graft.proto: {malformed.Message}";
            WriteStatus(exchange.Response, RpcStatuses.Of(new RequestRefusedException(text)));
        }
        catch (Exception failure) when (Failures.IsKnown(failure) && !exchange.Aborted.IsCancellationRequested)
        {
            WriteStatus(exchange.Response, RpcStatuses.Of(failure));
        }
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

        double ticksPerUnit = text[^1] switch
        {
            'H' => TimeSpan.TicksPerHour,
            'M' => TimeSpan.TicksPerMinute,
            'S' => TimeSpan.TicksPerSecond,
            'm' => TimeSpan.TicksPerMillisecond,
            'u' => TimeSpan.TicksPerMicrosecond,
            'n' => 1.0 / TimeSpan.NanosecondsPerTick,
            _ => 0,
        };
        var timeout = TimeSpan.FromTicks((long)Math.Round(Math.Min(count * ticksPerUnit, TimeoutMax.Ticks) * 0.9));
        return HeldTime.Deduct(request.HttpContext, timeout);
    }

    private static void WriteStatus(HttpResponse response, RpcException failure)
    {
        response.AppendTrailer("grpc-status", ((int)failure.StatusCode).ToString(CultureInfo.InvariantCulture));
        response.AppendTrailer("grpc-message", Uri.EscapeDataString(failure.Status.Detail));
        foreach (Metadata.Entry trailer in failure.Trailers)
        {
            response.AppendTrailer(
                trailer.Key,
                trailer.IsBinary ? Convert.ToBase64String(trailer.ValueBytes) : trailer.Value
            );
        }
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
