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

    /// <summary>Whether a failure is an expected one, and the connection is still open to receive the error.</summary>
    internal static bool IsKnown(Exception failure, CancellationToken aborted) =>
        HranaBatch.IsKnown(failure, aborted) || (failure is SqlFormatException && !aborted.IsCancellationRequested);

    /// <summary>Returns the error for a failure that <see cref="IsKnown"/> accepts.</summary>
    internal static HranaError Describe(Exception failure) =>
        failure is SqlFormatException
            ? new HranaError($"invalid request frame: {failure.Message}", HranaException.Malformed) { Cause = failure }
            : HranaError.Of(failure);

    /// <summary>Converts a result of <see cref="Convert"/> to the error that SQLite would report.</summary>
    internal static SqlFailure ToFailure(HranaError error) =>
        new(
            SqlFailure.OfRequest,
            error.SqliteCode
                ?? error.Code switch
                {
                    StatementBinder.Invalid => ResultCode.Range,
                    HranaException.Malformed or StatementBinder.Several or WriteKey.Used => ResultCode.Misuse,
                    HranaException.NoDatabase => ResultCode.CannotOpen,
                    Unavailable or SessionExpired or WriteKey.Required or Failures.KeyReused => ResultCode.Busy,
                    _ => ResultCode.Error,
                },
            error.Message
        );

    /// <summary>Converts an error.</summary>
    /// <param name="error">The error, as a libSQL client would receive it.</param>
    /// <param name="key">The request's key.</param>
    internal static HranaError Convert(HranaError error, WriteKey key) =>
        error.Cause switch
        {
            HranaException { Code: "SQLITE_TOOBIG" } => AsSqlError(error, ResultCode.TooBig),
            RequestRefusedException { Code: DriverSettings.LockTimedOut } => AsSqlError(error, ResultCode.Busy),
            null or HranaException or RequestRefusedException { Code: not (null or "RESPONSE_TOO_LARGE") } => error,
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
