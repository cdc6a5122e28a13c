using System.Globalization;
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Google.Rpc;
using Graft.Consensus;
using Graft.Network;
using Grpc.Core;
using RpcStatus = Google.Rpc.Status;

namespace Graft.Grpc;

/// <summary>
/// Converts between Graft exceptions and gRPC statuses. <c>graft.proto</c> defines what callers may conclude from each
/// code.
/// </summary>
internal static class RpcFailure
{
    /// <summary>The largest request that the services accept: a command, plus space for the other fields.</summary>
    internal const int MessageBytesMax = WireLimits.CallBodyBytesMax + 1024;

    private const string Domain = "graft";
    private const string QueryFailed = "QUERY_FAILED";
    private const string Outcome = "outcome";
    private const string Unread = "unread";
    private const string Unknown = "unknown";
    private const string AnswerLost = "answer-lost";
    private const string Forgotten = "forgotten";
    private const string Leader = "leader";
    private const string Refusal = "refusal";
    private const string Version = "version";

    private static readonly Dictionary<string, RejectReason> Reasons = System
        .Enum.GetValues<RejectReason>()
        .ToDictionary(ToReasonName, StringComparer.Ordinal);

    /// <summary>Converts a node's exception to a gRPC status.</summary>
    internal static RpcException Of(GraftException failure)
    {
        switch (failure)
        {
            case RejectedException rejected:
                ErrorInfo info = InfoOf(rejected.Reason);
                if (rejected.Leader is { } leader)
                {
                    info.Metadata.Add(Leader, leader.ToString());
                }

                if (rejected is MembershipRefusedException members)
                {
                    info.Metadata.Add(Refusal, members.Refusal.ToString());
                    info.Metadata.Add(Version, members.Index.Value.ToString(CultureInfo.InvariantCulture));
                }

                TimeSpan? retryAfter = (rejected as OverloadedException)?.RetryAfter;
                return Make(CodeOf(rejected.Reason), rejected.Message, info, retryAfter);
            case ReadFailedException readFailure:
                // Superseded means that the log entry that the read had to see is lost, so a retry would fail too.
                StatusCode code =
                    readFailure.Reason == RejectReason.Superseded
                        ? StatusCode.FailedPrecondition
                        : CodeOf(readFailure.Reason);
                ErrorInfo readInfo = InfoOf(readFailure.Reason);
                readInfo.Metadata.Add(Outcome, Unread);
                return Make(code, readFailure.Message, readInfo);
            case QueryFailedException queryFailure:
                return Make(StatusCode.InvalidArgument, queryFailure.Message, new ErrorInfo { Reason = QueryFailed });
            case SessionExpiredException expired:
                return Make(CodeOf(RejectReason.SessionExpired), expired.Message, InfoOf(RejectReason.SessionExpired));
            case UnknownOutcomeException unknown:
                // If the result was lost, or the cluster no longer remembers the write, a retry would get the same
                // response. Use a code that clients do not retry.
                return Of(
                    unknown,
                    unknown.IsAnswerLost || unknown.IsForgotten ? StatusCode.Unknown : StatusCode.DeadlineExceeded
                );
            default:
                // For example, the state machine has halted. The caller cannot fix that, but another node may be able
                // to serve.
                return Make(StatusCode.Unavailable, failure.Message, InfoOf(RejectReason.ApplyHalted));
        }
    }

    /// <summary>Creates a status with the given code for a write whose outcome is unknown.</summary>
    internal static RpcException Of(UnknownOutcomeException unknown, StatusCode code)
    {
        string outcome =
            unknown.IsAnswerLost ? AnswerLost
            : unknown.IsForgotten ? Forgotten
            : Unknown;
        return Make(
            code,
            unknown.Message,
            new ErrorInfo { Reason = "OUTCOME_UNKNOWN", Metadata = { [Outcome] = outcome } }
        );
    }

    /// <summary>Creates the status of a failure that has no <see cref="RejectReason"/>.</summary>
    internal static RpcException Of(StatusCode code, string reason, string text, bool isOutcomeUnknown = false)
    {
        var info = new ErrorInfo { Reason = reason };
        if (isOutcomeUnknown)
        {
            info.Metadata.Add(Outcome, Unknown);
        }

        return Make(code, text, info);
    }

    /// <summary>
    /// Reconstructs a node's exception from a gRPC status. Returns null if the status did not come from a Graft node.
    /// </summary>
    /// <param name="failure">The exception from the call.</param>
    /// <param name="write">Identifies the write, if the call is one.</param>
    internal static GraftException? Read(RpcException failure, in WriteId write)
    {
        RpcStatus? status = failure.GetRpcStatus();
        if (status?.GetDetail<ErrorInfo>() is not { Domain: Domain } info)
        {
            return null;
        }

        RejectReason reason = Reasons.GetValueOrDefault(info.Reason, RejectReason.None);
        if (info.Metadata.TryGetValue(Outcome, out string? outcome))
        {
            return outcome == Unread
                ? new ReadFailedException(reason, status.Message)
                : new UnknownOutcomeException(status.Message, write)
                {
                    IsAnswerLost = outcome == AnswerLost,
                    IsForgotten = outcome == Forgotten,
                };
        }

        if (info.Reason == QueryFailed)
        {
            return new QueryFailedException(status.Message);
        }

        string named = info.Metadata.GetValueOrDefault(Leader) ?? "";
        NodeId? leader = NodeName.TryRead(named, out NodeId node) ? node : null;
        if (reason == RejectReason.Overloaded)
        {
            TimeSpan retryAfter = status.GetDetail<RetryInfo>()?.RetryDelay.ToTimeSpan() ?? TimeSpan.Zero;
            return new OverloadedException(status.Message, retryAfter);
        }

        return new RejectedException(reason, status.Message, leader);
    }

    private static RpcException Make(StatusCode code, string text, ErrorInfo info, TimeSpan? retryAfter = null)
    {
        info.Domain = Domain;
        var status = new RpcStatus
        {
            Code = (int)code,
            Message = text,
            Details = { Any.Pack(info) },
        };
        if (retryAfter is { } pause)
        {
            status.Details.Add(Any.Pack(new RetryInfo { RetryDelay = Duration.FromTimeSpan(pause) }));
        }

        return status.ToRpcException();
    }

    private static ErrorInfo InfoOf(RejectReason reason) => new() { Reason = ToReasonName(reason) };

    // UNAVAILABLE promises that retrying the same request is safe and may succeed.
    private static StatusCode CodeOf(RejectReason reason) =>
        reason switch
        {
            RejectReason.TooLarge or RejectReason.Malformed => StatusCode.InvalidArgument,
            RejectReason.DiskFull => StatusCode.ResourceExhausted,
            RejectReason.NoSuchGroup => StatusCode.NotFound,
            RejectReason.KeyReused => StatusCode.AlreadyExists,
            RejectReason.Unauthorized => StatusCode.PermissionDenied,
            RejectReason.SessionExpired
            or RejectReason.AnswerForgotten
            or RejectReason.Fenced
            or RejectReason.MembersRefused
            or RejectReason.TransferFailed
            or RejectReason.OtherCluster
            or RejectReason.SkipRefused => StatusCode.FailedPrecondition,
            _ => StatusCode.Unavailable,
        };

    // Converts NoQuorum to NO_QUORUM, the convention for reasons in google.rpc.ErrorInfo.
    private static string ToReasonName(RejectReason reason)
    {
        var word = new StringBuilder();
        foreach (char letter in reason.ToString())
        {
            if (char.IsUpper(letter) && word.Length > 0)
            {
                word.Append('_');
            }

            word.Append(char.ToUpperInvariant(letter));
        }

        return word.ToString();
    }
}
