using System.Net.Sockets;
using Graft.Network;
using Grpc.Core;

namespace Graft.Grpc;

/// <summary>Maps a failed gRPC call to a Graft exception.</summary>
internal static class CallEnd
{
    /// <summary>Returns the exception that the node threw, or one that describes the transport failure.</summary>
    /// <param name="failure">The exception from gRPC.</param>
    /// <param name="node">The node that was called.</param>
    /// <param name="write">Identifies the write, if the call is one.</param>
    internal static GraftException Read(RpcException failure, NodeChannel node, in WriteId write)
    {
        if (RpcFailure.Read(failure, write) is { } nodeException)
        {
            return nodeException;
        }

        // gRPC gives no detail for an expired deadline.
        string text = failure.Status is { StatusCode: StatusCode.DeadlineExceeded, Detail: "" }
            ? $"{node.Name} did not respond in time."
            : $"{node.Name}: {failure.Status.Detail}";
        return failure.StatusCode switch
        {
            StatusCode.Unauthenticated or StatusCode.PermissionDenied => new RejectedException(
                RejectReason.Unauthorized,
                $"{text} Set credentials with GraftGrpcClientOptions.ConfigureChannel."
            ),
            StatusCode.NotFound when node.SelectsDatabase => new RejectedException(RejectReason.NoSuchGroup, text),
            StatusCode.Unimplemented => new RejectedException(
                RejectReason.Malformed,
                $"{text} The server doesn't provide the graft.v1.Group service. Call MapGraftGrpc on the server."
            ),
            StatusCode.ResourceExhausted or StatusCode.InvalidArgument => new RejectedException(
                RejectReason.TooLarge,
                text
            ),
            _ when WasNeverSent(failure) => new RejectedException(RejectReason.TimedOut, text),
            _ => new UnknownOutcomeException(text, write),
        };
    }

    /// <summary>
    /// Whether a write failed on a message size limit, possibly after it was applied. gRPC reports an oversized request
    /// and an oversized response with the same status.
    /// </summary>
    /// <param name="failure">The exception from gRPC.</param>
    /// <param name="requestBytes">The size of the request.</param>
    internal static bool MayHaveLostResponse(RpcException failure, int requestBytes) =>
        failure.StatusCode == StatusCode.ResourceExhausted
        && requestBytes <= RpcFailure.MessageBytesMax
        && RpcFailure.Read(failure, default) is null;

    /// <summary>Whether a call that is safe to repeat may succeed on another attempt.</summary>
    internal static bool IsRetryable(GraftException failure) =>
        failure switch
        {
            RejectedException rejected => WriteAttempt.IsPassing(rejected.Reason),
            ReadFailedException readFailure => readFailure.Reason != RejectReason.Superseded,
            UnknownOutcomeException unknown => !unknown.IsAnswerLost && !unknown.IsForgotten,
            _ => false,
        };

    // A request cannot have been received if no connection was established, but gRPC reports all other transport
    // failures as UNAVAILABLE too. Connect errors from gRPC's SocketConnectivitySubchannelTransport appear unwrapped,
    // while later errors are wrapped in an HTTP exception.
    private static bool WasNeverSent(RpcException failure) =>
        failure.StatusCode == StatusCode.Unavailable
        && failure.Status.DebugException
            is SocketException
                or TimeoutException
                or HttpRequestException
                {
                    HttpRequestError: HttpRequestError.ConnectionError
                        or HttpRequestError.NameResolutionError
                        or HttpRequestError.SecureConnectionError,
                };
}
