using System.Globalization;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.Logging;

namespace Graft.AspNetCore;

/// <summary>Converts exceptions from calls to a Graft node into HTTP problem details responses (RFC 9457).</summary>
/// <remarks>
/// <list type="table">
/// <item><term>400</term><description>The command is invalid and can't be stored. Nothing was
/// applied.</description></item>
/// <item>
/// <term>409</term><description>A membership change was refused, for example because a concurrent change came first, or
/// the session has expired.</description>
/// </item>
/// <item><term>413</term><description>The command is too large. Nothing was applied.</description></item>
/// <item><term>503</term><description>Nothing was applied. The request can be retried, after <c>Retry-After</c> if the
/// response has that header. The <c>reason</c> property is the name of the <see cref="RejectReason"/>.</description>
/// </item>
/// <item><term>504</term><description>The outcome is unknown. Check before retrying.</description></item>
/// </list>
/// The exception's message is logged but not sent to the client, because it may contain host names.
/// </remarks>
/// <param name="logger">Receives the exception messages.</param>
public sealed partial class GraftExceptionHandler(ILogger<GraftExceptionHandler> logger) : IExceptionHandler
{
    /// <inheritdoc/>
    public async ValueTask<bool> TryHandleAsync(
        HttpContext httpContext,
        Exception exception,
        CancellationToken cancellationToken
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(httpContext);
        if (StatusOf(exception) is not { } status)
        {
            return false;
        }

        LogFailure(logger, status, exception.Message);
        if (exception is OverloadedException overloaded)
        {
            httpContext.Response.Headers.RetryAfter = Math.Max(1, Math.Ceiling(overloaded.RetryAfter.TotalSeconds))
                .ToString(CultureInfo.InvariantCulture);
        }

        var problem = new ProblemDetails { Status = status, Detail = DetailOf(status) };
        if (status == StatusCodes.Status503ServiceUnavailable)
        {
            RejectReason reason = ReasonOf(exception);
            problem.Detail = $"{Describe(reason)} {problem.Detail}";
            problem.Extensions["reason"] = reason.ToString();
        }
        else if (exception is RejectedException { Reason: RejectReason.Malformed })
        {
            problem.Detail += " During a deployment, a node may not support the request yet.";
        }

        await TypedResults.Problem(problem).ExecuteAsync(httpContext);
        return true;
    }

    /// <summary>
    /// Whether an exception maps to a status. All others are left to the application's error handling.
    /// </summary>
    internal static bool CanHandle(Exception failure) => StatusOf(failure) is not null;

    private static int? StatusOf(Exception failure) =>
        failure switch
        {
            CommandRefusedException => StatusCodes.Status400BadRequest,
            UnknownOutcomeException => StatusCodes.Status504GatewayTimeout,
            MembershipRefusedException or SessionExpiredException => StatusCodes.Status409Conflict,

            // A forwarded call reports an expired session in this form. So does group creation, for members that
            // changed meanwhile.
            RejectedException { Reason: RejectReason.SessionExpired or RejectReason.MembersRefused } =>
                StatusCodes.Status409Conflict,
            RejectedException { Reason: RejectReason.AnswerForgotten } => StatusCodes.Status504GatewayTimeout,
            RejectedException { Reason: RejectReason.KeyReused } => StatusCodes.Status422UnprocessableEntity,
            RejectedException { Reason: RejectReason.TooLarge } => StatusCodes.Status413PayloadTooLarge,
            RejectedException { Reason: RejectReason.Malformed } => StatusCodes.Status400BadRequest,
            RejectedException or ReadFailedException or ApplyHaltedException => StatusCodes.Status503ServiceUnavailable,
            _ => null,
        };

    private static RejectReason ReasonOf(Exception failure) =>
        failure switch
        {
            RejectedException rejected => rejected.Reason,
            ReadFailedException failed => failed.Reason,
            _ => RejectReason.ApplyHalted,
        };

    private static string Describe(RejectReason reason) =>
        reason switch
        {
            RejectReason.NotLeader => "This node is not the leader.",
            RejectReason.NoLeader => "The cluster has no leader.",
            RejectReason.NoQuorum => "Too few nodes are reachable to elect a leader.",
            RejectReason.Overloaded => "The node is overloaded.",
            RejectReason.DiskFull => "The disk is full.",
            RejectReason.Stopping => "The node is stopping, or failed to start.",
            RejectReason.Superseded or RejectReason.Fenced => "The leader changed or was lost during the request.",
            RejectReason.TimedOut => "The request timed out.",
            RejectReason.ApplyHalted => "The node's state machine has halted.",
            RejectReason.NoSuchGroup => "The group doesn't exist on this node.",
            RejectReason.Removed => "This node was removed from the cluster.",
            _ => $"The request was rejected ({reason}).",
        };

    private static string DetailOf(int status) =>
        status switch
        {
            StatusCodes.Status400BadRequest => "A value in the request is missing or can't be stored.",
            StatusCodes.Status409Conflict => "The request conflicts with a concurrent change, or the session expired. "
                + "Check the current state before retrying.",
            StatusCodes.Status413PayloadTooLarge => "The request is too large. Nothing was applied.",
            StatusCodes.Status422UnprocessableEntity =>
                "A different request has already used the idempotency key. Nothing was applied.",
            StatusCodes.Status504GatewayTimeout =>
                "The outcome is unknown. Check whether the request was applied before retrying.",
            _ => "Nothing was applied. You can retry the request.",
        };

    [LoggerMessage(2301, LogLevel.Warning, "A request failed with status {Status}: {Failure}")]
    private static partial void LogFailure(ILogger logger, int status, string failure);
}
