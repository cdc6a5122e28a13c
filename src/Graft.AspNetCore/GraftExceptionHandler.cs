using System.Globalization;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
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
/// response has that header.</description></item>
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

        await TypedResults.Problem(statusCode: status, detail: DetailOf(status)).ExecuteAsync(httpContext);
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
            RejectedException { Reason: RejectReason.TooLarge } => StatusCodes.Status413PayloadTooLarge,
            RejectedException { Reason: RejectReason.Malformed } => StatusCodes.Status400BadRequest,
            RejectedException or ReadFailedException or ApplyHaltedException => StatusCodes.Status503ServiceUnavailable,
            _ => null,
        };

    private static string DetailOf(int status) =>
        status switch
        {
            StatusCodes.Status400BadRequest => "A value in the request is missing or can't be stored.",
            StatusCodes.Status409Conflict => "The request conflicts with a concurrent change, or the session expired. "
                + "Check the current state before retrying.",
            StatusCodes.Status413PayloadTooLarge => "The request is too large. Nothing was applied.",
            StatusCodes.Status504GatewayTimeout =>
                "The outcome is unknown. Check whether the request was applied before retrying.",
            _ => "Nothing was applied. You can retry the request.",
        };

    [LoggerMessage(2301, LogLevel.Warning, "A request failed with status {Status}: {Failure}")]
    private static partial void LogFailure(ILogger logger, int status, string failure);
}
