using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Maps client exceptions and failures in responses to SQLite-style exceptions.</summary>
internal static class FailureMap
{
    // https://sqlite.org/rescode.html
    private const int Error = 1;
    private const int Busy = 5;
    private const int InputOutput = 10;
    private const int Full = 13;
    private const int CannotOpen = 14;
    private const int TooBig = 18;
    private const int Authorization = 23;

    /// <summary>Returns whether <see cref="Of(Exception)"/> handles this kind of exception.</summary>
    internal static bool CanMap(Exception thrown) => thrown is GraftException or SqlFormatException;

    /// <summary>Creates the exception for a statement or request that SQLite or the state machine rejected.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="statement">
    /// The statement's index in its command, or null if the failure is not specific to a statement.
    /// </param>
    /// <param name="command">The command's index in its batch.</param>
    internal static GraftSqlException Of(SqlFailure failure, int? statement = null, int command = 0) =>
        Make(
            failure.Code,
            failure.Message,
            failure.Code is TransactionConflictException.Code or Busy,
            statement,
            command,
            failure.RowCountMismatch is { } mismatch
                ? new RowCountMismatch(statement ?? 0, mismatch.Expected, mismatch.Actual)
                : null
        );

    /// <summary>Creates the exception for a failed call.</summary>
    internal static GraftSqlException Of(Exception thrown) =>
        thrown switch
        {
            TransactionRefusedException refused => Of(refused.Failure),
            UnknownOutcomeException unknown => OfUnknown(unknown),
            GraftException { IsTlsMismatch: true } => Make(CannotOpen, thrown.Message.TrimEnd('.'), false),
            ReadFailedException read => Make(Busy, read.Message, read.Reason != RejectReason.Superseded),
            RejectedException { Reason: RejectReason.OtherCluster } => Make(
                CannotOpen,
                $"{thrown.Message} If the cluster was rebuilt, open the connection again.",
                false
            ),
            RejectedException { Reason: RejectReason.NoSuchGroup } => new GraftSqlException(
                $"SQLite Error {CannotOpen}: '{thrown.Message}'.",
                CannotOpen,
                CannotOpen
            )
            {
                IsDatabaseNotFound = true,
            },
            RejectedException rejected => Make(CodeOf(rejected.Reason), rejected.Message, IsTransient(rejected.Reason)),
            SqlFormatException formatError => Make(
                Error,
                $"This version of Graft.Data cannot parse the cluster's response. {formatError.Message}",
                false
            ),
            _ => Make(Error, thrown.Message, false),
        };

    private static GraftSqlException OfUnknown(UnknownOutcomeException unknown)
    {
        string advice = unknown switch
        {
            { IsAnswerLost: true, Write.Session: not 0 } =>
                "The write was executed, but its result or error is lost. Check the database before you retry.",
            { IsAnswerLost: true } => "The write was applied, but its result is not available.",
            { IsForgotten: true } => "The write may have been applied. Check the database before you retry.",
            _ => "The write may have been applied, or may still be applied. Check the database before you retry.",
        };
        return new GraftSqlException(
            $"SQLite Error {InputOutput}: 'the outcome of write {unknown.Write} is unknown. {advice} "
                + $"{unknown.Message}'.",
            InputOutput,
            InputOutput
        )
        {
            UnknownWrite = unknown.Write,
        };
    }

    private static int CodeOf(RejectReason reason) =>
        reason switch
        {
            RejectReason.DiskFull => Full,
            RejectReason.TooLarge => TooBig,
            RejectReason.Unauthorized => Authorization,
            RejectReason.Removed => CannotOpen,
            RejectReason.Malformed or RejectReason.KeyReused => Error,
            _ => Busy,
        };

    private static bool IsTransient(RejectReason reason) => CodeOf(reason) == Busy;

    // Formats the message as Microsoft.Data.Sqlite does.
    private static GraftSqlException Make(
        int code,
        string message,
        bool isSafeToRepeat,
        int? statement = null,
        int command = 0,
        RowCountMismatch? mismatch = null
    ) =>
        new($"SQLite Error {code & 0xFF}: '{message}'.", code & 0xFF, code)
        {
            IsSafeToRepeat = isSafeToRepeat,
            StatementIndex = statement,
            CommandIndex = command,
            RowCountMismatch = mismatch,
        };
}
