using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Assigns the error codes from which a driver decides to retry, to look up the outcome or to fail.</summary>
internal static class DriverErrors
{
    /// <summary>The request had no effect, and may succeed later or on another node.</summary>
    internal const string Unavailable = "UNAVAILABLE";

    /// <summary>The request had no effect, and needs a new session.</summary>
    internal const string SessionExpired = "SESSION_EXPIRED";

    /// <summary>The request may have committed.</summary>
    internal const string UnknownOutcome = "OUTCOME_UNKNOWN";

    /// <summary>Converts an error.</summary>
    /// <param name="error">The error, as a libSQL client would receive it.</param>
    /// <param name="key">The request's key.</param>
    internal static HranaError Convert(HranaError error, WriteKey key) =>
        error.Cause switch
        {
            HranaException { Code: "SQLITE_TOOBIG" } => AsSqlError(error, ResultCode.TooBig),
            null or HranaException or RequestRefusedException { Code: not null } => error,
            _ when key.IsSpent || (key.IsUsed && !HadNoEffect(error.Cause)) => error with { Code = UnknownOutcome },
            SessionExpiredException or RejectedException { Reason: RejectReason.SessionExpired } => error with
            {
                Code = SessionExpired,
            },
            _ when Failures.IsOfMissingGroup(error.Cause) => error,
            RejectedException { Reason: RejectReason.Malformed } => AsSqlError(error, ResultCode.Error),
            _ => error.Code switch
            {
                "SQLITE_AUTH" => AsSqlError(error, ResultCode.Authorization),
                "SQLITE_TOOBIG" => AsSqlError(error, ResultCode.TooBig),
                "SQLITE_FULL" => AsSqlError(error, ResultCode.Full),
                "SQLITE_READONLY" => AsSqlError(error, ResultCode.ReadOnly),

                // Without a used key, only a new session or a lookup can have an unknown outcome.
                "SQLITE_BUSY" or UnknownOutcome => error with { Code = Unavailable },
                _ when Failures.StatusOf(error.Cause) == StatusCodes.Status503ServiceUnavailable => error with
                {
                    Code = Unavailable,
                },
                _ => error,
            },
        };

    /// <summary>Whether an error ends its transaction, because the statement may have run in part.</summary>
    internal static bool EndsTransaction(HranaError error) => error.Cause is not (null or HranaException);

    private static bool HadNoEffect(Exception cause) =>
        cause
            is RejectedException { Reason: not RejectReason.AnswerForgotten }
                or SessionExpiredException
                or RequestRefusedException;

    private static HranaError AsSqlError(HranaError error, int code) =>
        HranaError.Of(new SqlFailure(0, code, error.Message)) with
        {
            Cause = error.Cause,
        };
}
