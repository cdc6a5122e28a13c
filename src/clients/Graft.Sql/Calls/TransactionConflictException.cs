namespace Graft.Sqlite;

/// <summary>
/// Thrown when a transaction can't commit because concurrent writes changed the results that it saw. Nothing was
/// applied, so retry the transaction from the beginning. <c>SqliteDatabase.InTransactionAsync</c> retries
/// automatically.
/// </summary>
public sealed class TransactionConflictException : TransactionRefusedException
{
    /// <summary>The SQLite result code of a conflict: <c>SQLITE_BUSY_SNAPSHOT</c>.</summary>
    public const int Code = ResultCode.BusySnapshot;

    /// <summary>Creates the exception.</summary>
    /// <param name="message">A description of the conflict.</param>
    public TransactionConflictException(string message)
        : base(RejectReason.Superseded, new SqlFailure(SqlFailure.OfRequest, Code, message)) { }
}
