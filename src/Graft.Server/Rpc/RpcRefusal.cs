using System.Globalization;
using Graft.Storage;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// A failure as a gRPC status. <c>graft.proto</c> documents the meaning of each code, and the error details.
/// </summary>
/// <param name="Code">The status code (https://grpc.github.io/grpc/core/md_doc_statuscodes.html).</param>
/// <param name="Reason">The machine-readable reason.</param>
/// <param name="Text">The human-readable message.</param>
internal sealed record RpcRefusal(int Code, string Reason, string Text)
{
    private const int InvalidArgument = 3;
    private const int DeadlineExceeded = 4;
    private const int NotFound = 5;
    private const int PermissionDenied = 7;
    private const int ResourceExhausted = 8;
    private const int FailedPrecondition = 9;
    private const int Unimplemented = 12;
    private const int Internal = 13;
    private const int Unavailable = 14;

    // The write's outcome, if the status code doesn't imply it.
    private string? Outcome { get; init; }

    private TimeSpan RetryAfter { get; init; }

    internal static RpcRefusal Of(Exception failure) =>
        failure switch
        {
            UnknownOutcomeException unknown => new RpcRefusal(DeadlineExceeded, "OUTCOME_UNKNOWN", unknown.Message)
            {
                Outcome =
                    unknown.IsAnswerLost ? "answer-lost"
                    : unknown.IsForgotten ? "forgotten"
                    : "unknown",
            },
            OverloadedException overloaded => Of(overloaded.Reason, overloaded.Message) with
            {
                RetryAfter = overloaded.RetryAfter,
            },
            RejectedException rejected => Of(rejected.Reason, rejected.Message),
            SessionExpiredException expired => Of(RejectReason.SessionExpired, expired.Message),
            ReadFailedException { Reason: RejectReason.Superseded } lost => new RpcRefusal(
                FailedPrecondition,
                WordOf(lost.Reason),
                lost.Message
            )
            {
                Outcome = "unread",
            },
            ReadFailedException unread => Of(unread.Reason, unread.Message) with { Outcome = "unread" },
            DiskException { Error: DiskError.NoSpace } full => Of(RejectReason.DiskFull, full.Message),
            _ => OfStatus(Failures.StatusOf(failure), Failures.Text(failure)),
        };

    /// <summary>Writes the status as trailers of a response that has none yet.</summary>
    internal async Task WriteAsync(HttpResponse response)
    {
        response.AppendTrailer("grpc-status", Code.ToString(CultureInfo.InvariantCulture));
        response.AppendTrailer("grpc-message", Uri.EscapeDataString(Text));
        response.AppendTrailer("grpc-status-details-bin", Convert.ToBase64String(await DescribeAsync()));
    }

    private static RpcRefusal Of(RejectReason reason, string text) => new(CodeOf(reason), WordOf(reason), text);

    private static RpcRefusal OfStatus(int status, string text) =>
        status switch
        {
            StatusCodes.Status413PayloadTooLarge => Of(RejectReason.TooLarge, text),
            StatusCodes.Status403Forbidden => Of(RejectReason.Unauthorized, text),
            StatusCodes.Status404NotFound => new RpcRefusal(NotFound, "NOT_FOUND", text),
            StatusCodes.Status409Conflict => new RpcRefusal(FailedPrecondition, "CONFLICT", text),
            StatusCodes.Status408RequestTimeout
            or StatusCodes.Status429TooManyRequests
            or StatusCodes.Status503ServiceUnavailable => Of(RejectReason.Overloaded, text),
            StatusCodes.Status501NotImplemented => new RpcRefusal(Unimplemented, "NOT_IMPLEMENTED", text),
            >= 400 and < 500 => Of(RejectReason.Malformed, text),
            _ => new RpcRefusal(Internal, "INTERNAL", text) { Outcome = "unknown" },
        };

    private static int CodeOf(RejectReason reason) =>
        reason switch
        {
            RejectReason.TooLarge or RejectReason.Malformed => InvalidArgument,
            RejectReason.DiskFull => ResourceExhausted,
            RejectReason.NoSuchGroup => NotFound,
            RejectReason.Unauthorized => PermissionDenied,
            RejectReason.SessionExpired or RejectReason.AnswerForgotten or RejectReason.Fenced => FailedPrecondition,
            _ => Unavailable,
        };

    private static string WordOf(RejectReason reason) =>
        string.Concat(
            reason
                .ToString()
                .Select(
                    static (letter, at) =>
                        at > 0 && char.IsUpper(letter) ? $"_{letter}" : $"{char.ToUpperInvariant(letter)}"
                )
        );

    // Encodes a google.rpc.Status with a google.rpc.ErrorInfo, plus a google.rpc.RetryInfo if there is a retry delay:
    // https://github.com/googleapis/googleapis/tree/master/google/rpc
    private async ValueTask<byte[]> DescribeAsync()
    {
        using var message = new PooledBufferWriter();
        var status = new ProtobufWriter(message);
        status.WriteNumber(1, (ulong)Code);
        status.WriteText(2, Text);
        status.Begin(3);
        status.WriteText(1, "type.googleapis.com/google.rpc.ErrorInfo");
        status.Begin(2);
        status.WriteText(1, Reason);
        status.WriteText(2, "graft");
        if (Outcome is not null)
        {
            status.Begin(3);
            status.WriteText(1, "outcome");
            status.WriteText(2, Outcome);
            status.End();
        }

        status.End();
        status.End();
        if (RetryAfter > TimeSpan.Zero)
        {
            status.Begin(3);
            status.WriteText(1, "type.googleapis.com/google.rpc.RetryInfo");
            status.Begin(2);
            status.Begin(1);
            status.WriteNumber(1, (ulong)RetryAfter.TotalSeconds);
            status.WriteNumber(2, (ulong)RetryAfter.Nanoseconds + ((ulong)RetryAfter.Milliseconds * 1_000_000));
            status.End();
            status.End();
            status.End();
        }

        var bytes = new MemoryStream();
        await message.SendAsync((piece, _) => bytes.WriteAsync(piece, CancellationToken.None));
        return bytes.ToArray();
    }
}
