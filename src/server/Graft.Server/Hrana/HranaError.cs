using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>An error in Hrana's format.</summary>
/// <param name="Message">The human-readable message.</param>
/// <param name="Code">The machine-readable code.</param>
internal sealed record HranaError(string Message, string Code)
{
    // The names of SQLite's primary result codes (https://sqlite.org/rescode.html), starting at SQLITE_ERROR.
    private static readonly string[] Primary =
    [
        "ERROR",
        "INTERNAL",
        "PERM",
        "ABORT",
        "BUSY",
        "LOCKED",
        "NOMEM",
        "READONLY",
        "INTERRUPT",
        "IOERR",
        "CORRUPT",
        "NOTFOUND",
        "FULL",
        "CANTOPEN",
        "PROTOCOL",
        "EMPTY",
        "SCHEMA",
        "TOOBIG",
        "CONSTRAINT",
        "MISMATCH",
        "MISUSE",
        "NOLFS",
        "AUTH",
        "FORMAT",
        "RANGE",
        "NOTADB",
        "NOTICE",
        "WARNING",
    ];

    // The extended result codes that a client might act on.
    private static readonly Dictionary<int, string> Extended = new()
    {
        [261] = "BUSY_RECOVERY",
        [275] = "CONSTRAINT_CHECK",
        [517] = "BUSY_SNAPSHOT",
        [531] = "CONSTRAINT_COMMITHOOK",
        [787] = "CONSTRAINT_FOREIGNKEY",
        [1043] = "CONSTRAINT_FUNCTION",
        [1299] = "CONSTRAINT_NOTNULL",
        [1555] = "CONSTRAINT_PRIMARYKEY",
        [1811] = "CONSTRAINT_TRIGGER",
        [2067] = "CONSTRAINT_UNIQUE",
        [2323] = "CONSTRAINT_VTAB",
        [2579] = "CONSTRAINT_ROWID",
        [2835] = "CONSTRAINT_PINNED",
        [3091] = "CONSTRAINT_DATATYPE",
    };

    /// <summary>
    /// SQLite's extended result code, such as <c>SQLITE_CONSTRAINT_UNIQUE</c>, or null if there is none.
    /// </summary>
    /// <remarks>
    /// libSQL's server sends <c>SQLITE_CONSTRAINT</c> as the code, and libSQL clients compare against that value. So
    /// the extended code goes in a separate field, which those clients ignore.
    /// </remarks>
    internal string? ExtendedCode { get; init; }

    /// <summary>SQLite's extended result code as a number, which only drivers receive.</summary>
    internal int? SqliteCode { get; init; }

    /// <summary>The exception that the error reports; null for a statement's error.</summary>
    internal Exception? Cause { get; init; }

    /// <summary>Converts a statement's error.</summary>
    internal static HranaError Of(SqlFailure failure)
    {
        int primary = failure.Code & 0xFF;
        string code = primary > 0 && primary <= Primary.Length ? Primary[primary - 1] : "UNKNOWN";
        return new HranaError(failure.Message, $"SQLITE_{code}")
        {
            ExtendedCode = Extended.TryGetValue(failure.Code, out string? extended) ? $"SQLITE_{extended}" : null,
            SqliteCode = failure.Code == ResultCode.TemporaryTooLarge ? primary : failure.Code,
        };
    }

    /// <summary>
    /// Converts a cluster failure. Clients retry on <c>SQLITE_BUSY</c>, so that code is used only if the request had no
    /// effect.
    /// </summary>
    internal static HranaError Of(Exception failure) =>
        new(
            Failures.Text(failure),
            failure switch
            {
                HranaException own => own.Code,
                RequestRefusedException { Code: { } code } => code,
                _ when Failures.IsOfMissingGroup(failure) => HranaException.NoDatabase,
                RejectedException { Reason: RejectReason.KeyReused } => Failures.KeyReused,
                RejectedException { Reason: RejectReason.Unauthorized } => "SQLITE_AUTH",
                _ when Failures.StatusOf(failure) == StatusCodes.Status413PayloadTooLarge => "SQLITE_TOOBIG",
                RejectedException { Reason: RejectReason.Malformed } => "SQLITE_ERROR",
                RejectedException { Reason: RejectReason.DiskFull } => "SQLITE_FULL",
                RejectedException or ReadFailedException => "SQLITE_BUSY",
                UnknownOutcomeException or RequestRefusedException { IsRepetition: true } => "OUTCOME_UNKNOWN",
                RequestRefusedException { IsReadOnly: true } => "SQLITE_READONLY",
                RequestRefusedException { Status: 403 } => "SQLITE_AUTH",
                RequestRefusedException { Status: 503 } => "SQLITE_BUSY",
                _ => "INTERNAL_ERROR",
            }
        )
        {
            Cause = failure,
        };
}

/// <summary>
/// Thrown for a request that isn't valid Hrana or refers to something that doesn't exist. The request had no effect.
/// </summary>
/// <param name="code">The error code sent to the client.</param>
/// <param name="message">The error message.</param>
internal sealed class HranaException(string code, string message) : Exception(message)
{
    /// <summary>The code for a body that can't be parsed.</summary>
    internal const string Malformed = "PROTOCOL_ERROR";

    /// <summary>The code for a database that doesn't exist.</summary>
    internal const string NoDatabase = "NAMESPACE_NOT_FOUND";

    internal string Code => code;

    /// <summary>The HTTP status code.</summary>
    internal int Status { get; init; } = 400;
}
