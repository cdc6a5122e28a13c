namespace Graft.Sqlite;

/// <summary>
/// Thrown when a transaction can't begin, rejects a request or a commit, or has already ended. The rejected operation
/// had no effect. <see cref="SqlTransaction.IsOpen"/> indicates whether the transaction is still open.
/// </summary>
public class TransactionRefusedException : RejectedException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="failure">The reason, as a SQLite error.</param>
    public TransactionRefusedException(SqlFailure failure)
        : this(RejectReason.Malformed, failure) { }

    private protected TransactionRefusedException(RejectReason reason, SqlFailure failure)
        : base(reason, failure?.Message ?? "") => Failure = failure!;

    /// <summary>The reason, as a SQLite error.</summary>
    public SqlFailure Failure { get; }

    /// <summary>Whether the wait for the write lock timed out. The transaction can try to begin again.</summary>
    internal bool IsLockTimeout { get; init; }

    /// <summary>The error for using a transaction that was already committed or rolled back.</summary>
    internal static SqlFailure Ended { get; } =
        new(SqlFailure.OfRequest, ResultCode.Error, "the transaction has ended");

    /// <summary>Creates the exception for a failure that ended a transaction or prevented its commit.</summary>
    internal static TransactionRefusedException Of(SqlFailure failure) =>
        failure.Code == ResultCode.BusySnapshot
            ? new TransactionConflictException(failure.Message)
            : new TransactionRefusedException(failure);
}
