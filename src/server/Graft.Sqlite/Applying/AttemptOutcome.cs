using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Collects the results of an entry's statements, and decides whether the next statement may run. A failure belongs to
/// one statement, whereas a refusal rejects the whole entry.
/// </summary>
internal sealed class AttemptOutcome(WriterSession session, EntryProgress progress) : IDisposable
{
    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;

    internal SqlAnswerWriter Answer { get; } = new();

    /// <summary>The index of the request's item that the next result belongs to.</summary>
    internal int Item { get; private set; }

    /// <summary>The first failed statement of the request or the current call; null if there is none.</summary>
    internal SqlFailure? FirstFailure { get; private set; }

    internal bool HasFailed => FirstFailure is not null;

    /// <summary>
    /// The failure that ends the current item (<see cref="SqlRules.AbortsFailedTransactions"/>); null if there is none.
    /// </summary>
    internal (int Code, string Message)? ItemFailure { get; private set; }

    internal bool HasItemFailed => ItemFailure is not null;

    /// <summary>Whether that failure occurred inside a request's transaction, even if SQLite has ended it.</summary>
    internal bool HasTransactionFailed { get; private set; }

    /// <summary>Whether a drop was refused, which ends the request or the current call.</summary>
    internal bool HasRefusedDrop { get; private set; }

    /// <summary>The index of the first result that a failure has rolled back; null if there is none.</summary>
    internal int? RolledBackFrom { get; set; }

    /// <summary>Whether a failed statement rolls back the whole request.</summary>
    internal bool HasFailedAtomically => HasFailed && progress.IsAtomic;

    /// <summary>The reason why the whole entry is rejected; null if it isn't.</summary>
    internal string? Refusal { get; private set; }

    internal int RefusalCode { get; private set; }

    /// <summary>The statement that rolled back the batch's transaction; null if none did.</summary>
    internal SkippedStatement? Lost { get; set; }

    /// <summary>Whether the entry must be rolled back and run again, such as at a higher value level.</summary>
    internal bool MustRetry { get; set; }

    /// <summary>Whether other nodes may not need that retry, so that it must have no effect on the result.</summary>
    internal bool IsLocalRetry { get; private set; }

    /// <summary>Whether this attempt is rolled back regardless of its statements' results.</summary>
    internal bool IsAbandoned => Lost is not null || MustRetry || Refusal is not null;

    public void Dispose() => Answer.Dispose();

    internal void Begin()
    {
        Answer.Begin(progress.Head.AnswerBytesMax);
        (Lost, Refusal, RefusalCode) = (null, null, 0);
        (MustRetry, IsLocalRetry, RolledBackFrom) = (false, false, null);
        ForgetFailures();
    }

    /// <summary>Starts again at the first item, with no failed statement.</summary>
    internal void ForgetFailures()
    {
        (FirstFailure, HasRefusedDrop) = (null, false);
        BeginItem(0);
    }

    internal void BeginItem(int item) => (Item, ItemFailure, HasTransactionFailed) = (item, null, false);

    /// <summary>
    /// Repeats an entry that has been affected by the indexes that earlier entries of this node's batch wrote. The next
    /// attempt doesn't inherit those indexes (<see cref="IndexMerges"/>).
    /// </summary>
    internal void RetryLocally() => (MustRetry, IsLocalRetry) = (true, true);

    // Called between statements. After an I/O error, SQLite may roll back the batch's transaction without reporting the
    // error, and the next statement would run in autocommit mode.
    internal bool CanContinue()
    {
        session.ThrowIfFileFailed();
        session.Connection.ThrowIfStopped();
        return !IsAbandoned && !HasFailedAtomically;
    }

    // If SQLite has rolled back a table that an FTS3 index created during a statement, the index still looks for that
    // table at COMMIT (IndexMerges). We can no longer reach the index, so the batch is replayed without the statement.
    internal bool MustLoseTransaction() =>
        !progress.IsForked
        && _authorizer.ImplicitlyCreated is { } table
        && !session.Connection.IsAutocommit
        && !session.HasTable(table);

    internal unsafe void WriteChange(long affected) =>
        Answer.WriteChange(Item, affected, session.Connection.Library.LastInsertRowId(session.Connection.Handle));

    internal void FailOrThrow(int code, string message)
    {
        (code, message) = StatementErrors.ResultOf(session, code, message);
        Fail(code, message);
    }

    internal void Fail(int code, string message)
    {
        FirstFailure ??= new SqlFailure(Item, code, message);
        ItemFailure = session.Rules.AbortsFailedTransactions ? (code, message) : null;
        HasTransactionFailed |= HasItemFailed && progress is { InTransaction: true, IsInteractive: false };
        if (progress.Traits.HasFlag(StatementTraits.CreatesTemporary))
        {
            session.Temporary.Failure ??= (code, message);
        }

        Answer.WriteFailure(Item, code, Encoding.UTF8.GetBytes(message));
    }

    internal void FailForCount(SqlRowCountMismatch mismatch)
    {
        string message = session.Errors.RowCountMismatch(mismatch);
        FirstFailure ??= new SqlFailure(Item, ResultCode.Abort, message) { RowCountMismatch = mismatch };
        Answer.WriteMismatch(Item, ResultCode.Abort, Encoding.UTF8.GetBytes(message), mismatch);
    }

    // The later items expect the drop to have happened. For example, they would copy rows back into a full table.
    internal void RefuseDrop()
    {
        Fail(ResultCode.Abort, SqlErrors.DropAfterFailure);
        HasRefusedDrop = true;
    }

    internal void Refuse(int code, string reason) => (RefusalCode, Refusal) = (code, reason);

    /// <summary>Rejects an entry whose result exceeds the size limit, unless it is already rejected.</summary>
    internal void ValidateSize()
    {
        if (Refusal is null && Answer.IsOverLimit)
        {
            Refuse(ResultCode.TooBig, session.Errors.ResultTooLarge(progress.Head.AnswerBytesMax));
        }
    }

    /// <summary>Discards the results so far, and returns a response that consists of a rejection.</summary>
    internal byte[] Rejection(long steps, int code, string reason)
    {
        Answer.Begin(SqlFormat.CommandAnswerBytesMax);
        return Answer.Refuse(steps, code, Encoding.UTF8.GetBytes(reason));
    }
}
