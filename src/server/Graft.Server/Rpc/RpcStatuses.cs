using Graft.Grpc;
using Graft.Storage;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Extends the gRPC statuses of <see cref="RpcFailure"/> to the failures of the HTTP API's handlers.</summary>
internal static class RpcStatuses
{
    internal static RpcException Of(Exception failure) =>
        failure switch
        {
            // Clients of released servers expect this code even if the result was lost or forgotten.
            UnknownOutcomeException unknown => RpcFailure.Of(unknown, StatusCode.DeadlineExceeded),
            RejectedException or SessionExpiredException or ReadFailedException => RpcFailure.Of(
                (GraftException)failure
            ),
            DiskException { Error: DiskError.NoSpace } => Rejected(RejectReason.DiskFull, failure.Message),
            _ => OfHttpStatus(Failures.StatusOf(failure), Failures.Text(failure)),
        };

    private static RpcException OfHttpStatus(int status, string text) =>
        status switch
        {
            StatusCodes.Status413PayloadTooLarge => Rejected(RejectReason.TooLarge, text),
            StatusCodes.Status403Forbidden => Rejected(RejectReason.Unauthorized, text),
            StatusCodes.Status404NotFound => RpcFailure.Of(StatusCode.NotFound, "NOT_FOUND", text),
            StatusCodes.Status409Conflict => RpcFailure.Of(StatusCode.FailedPrecondition, "CONFLICT", text),
            StatusCodes.Status408RequestTimeout
            or StatusCodes.Status429TooManyRequests
            or StatusCodes.Status503ServiceUnavailable => Rejected(RejectReason.Overloaded, text),
            StatusCodes.Status501NotImplemented => RpcFailure.Of(StatusCode.Unimplemented, "NOT_IMPLEMENTED", text),
            >= 400 and < 500 => Rejected(RejectReason.Malformed, text),
            _ => RpcFailure.Of(StatusCode.Internal, "INTERNAL", text, isOutcomeUnknown: true),
        };

    private static RpcException Rejected(RejectReason reason, string text) =>
        RpcFailure.Of(new RejectedException(reason, text));
}
