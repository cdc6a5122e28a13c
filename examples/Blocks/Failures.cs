using Graft;
using Microsoft.AspNetCore.Diagnostics;

/// <summary>
/// Maps Graft errors to HTTP status codes. 503 means that nothing was applied and a retry is safe. 504 means that the
/// outcome is unknown, so check before retrying.
/// </summary>
internal sealed class Failures : IExceptionHandler
{
    public async ValueTask<bool> TryHandleAsync(
        HttpContext httpContext,
        Exception exception,
        CancellationToken cancellationToken
    )
    {
        if (exception is not GraftException)
        {
            return false;
        }

        httpContext.Response.StatusCode = exception is UnknownOutcomeException or SessionExpiredException
            ? StatusCodes.Status504GatewayTimeout
            : StatusCodes.Status503ServiceUnavailable;
        await httpContext.Response.WriteAsync(exception.Message, cancellationToken);
        return true;
    }
}
