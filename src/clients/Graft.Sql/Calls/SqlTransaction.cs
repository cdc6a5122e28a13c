using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// An interactive transaction, which stays open across requests. Statements see a snapshot of the database from the
/// start of the transaction, plus the transaction's own changes, which become visible to others at commit. As in
/// SQLite, the first write waits for the write lock. It fails with a conflict if other writes have changed the result
/// of an earlier statement, which <see cref="SqlTransactionOptions.TakesWriteLock"/> prevents.
/// </summary>
/// <remarks>
/// With <see cref="SqlTransactionOptions.IsOptimistic"/>, the transaction runs on a private copy of the database on one
/// node. <see cref="CommitAsync"/> reruns the statements on the leader, and keeps the changes only if all results are
/// unchanged. The same applies to a transaction that has lost the write lock. Requests run sequentially. Disposing an
/// open transaction rolls it back.
/// </remarks>
public sealed class SqlTransaction : IAsyncDisposable
{
    private readonly ITransactionHost _host;

    internal SqlTransaction(ITransactionHost host) => _host = host;

    /// <summary>
    /// The transaction's random id on the node that holds it, as accepted by <c>SqliteDatabase.FindTransaction</c>.
    /// Zero until a deferred transaction begins.
    /// </summary>
    public ulong Id => _host.Id;

    /// <summary>
    /// The last log entry known to be included in the transaction's snapshot. Zero until a deferred transaction begins.
    /// </summary>
    public LogIndex BeganAt => _host.BeganAt;

    /// <summary>
    /// Whether the transaction accepts statements and can be committed. As in SQLite, a failed statement leaves the
    /// transaction open.
    /// </summary>
    public bool IsOpen => _host.IsOpen;

    /// <summary>The input of <see cref="ConnectionState.AfterTransaction"/>; null without a commit.</summary>
    internal SqlAnswer? CommitAnswer => _host.CommitAnswer;

    /// <inheritdoc cref="ITransactionHost.WhyBroken"/>
    internal SqlFailure? WhyBroken => _host.WhyBroken;

    /// <inheritdoc cref="ITransactionHost.SetLockTimeout"/>
    internal void SetLockTimeout(TimeSpan? timeout) => _host.SetLockTimeout(timeout);

    /// <summary>Begins a transaction remotely, through a <c>GraftClient</c>.</summary>
    /// <param name="query">
    /// Sends a query to a node, like <c>GraftClient.QueryAsync</c>. The delegate may send the same query more than
    /// once.
    /// </param>
    /// <param name="write">
    /// Writes a command, like <c>GraftClient.WriteAsync</c>. The command must be applied only once, even if it is
    /// resent.
    /// </param>
    /// <param name="options">
    /// The transaction's options. <c>User</c> and <c>Asker</c> are ignored, and the client's credentials apply instead.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="TransactionRefusedException">
    /// A transaction can't be started now. The message gives the reason.
    /// </exception>
    /// <exception cref="ReadFailedException">No node responded in time.</exception>
    /// <exception cref="QueryFailedException">The cluster's nodes don't support interactive transactions.</exception>
    public static ValueTask<SqlTransaction> BeginAsync(
        Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> query,
        Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<WriteResult>> write,
        SqlTransactionOptions? options = null,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(write);
        SqlTransactionOptions valid = SqlTransactionOptions.Validate(options);
        return CallerContext.Run(() => RemoteTransaction.BeginAsync(query, write, valid, cancellation));
    }

    /// <summary>
    /// Runs statements in the transaction. All statements that a write request may contain are allowed, as are
    /// savepoints.
    /// </summary>
    /// <param name="request">
    /// The statements. The request's user, step budget and result size limit are ignored. The result is limited to
    /// 64 MiB, or 16 MiB in a remote transaction.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not statements that have started.</param>
    /// <returns>The results. If <see cref="SqlAnswer.Refusal"/> isn't null, the transaction was rolled back.</returns>
    /// <exception cref="TransactionConflictException">
    /// Concurrent writes changed the results that the transaction saw before it got the write lock, or its copy of the
    /// database has become unavailable. Retry the transaction.
    /// </exception>
    /// <exception cref="TransactionRefusedException">
    /// The transaction had already ended, or this request was rejected, for example because its wait for the write lock
    /// timed out. The message gives the reason, and <see cref="IsOpen"/> indicates whether the transaction is still
    /// open.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public ValueTask<SqlAnswer> ExecuteAsync(SqlRequest request, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        return CallerContext.Run(() => _host.ExecuteAsync(request, SqlQuery.AnswerBytesCeiling, cancellation));
    }

    /// <summary>Runs statements in the transaction, with a limit on the size of the result.</summary>
    /// <param name="request">The statements.</param>
    /// <param name="answerBytesMax">
    /// The size limit, in bytes. A larger result is rejected and ends the transaction. Capped at 64 MiB, or at
    /// 16 MiB in a remote transaction.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not statements that have started.</param>
    /// <returns>The results.</returns>
    /// <inheritdoc cref="ExecuteAsync(SqlRequest, CancellationToken)" path="/exception"/>
    public ValueTask<SqlAnswer> ExecuteAsync(
        SqlRequest request,
        int answerBytesMax,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(request);
        return CallerContext.Run(() => _host.ExecuteAsync(request, answerBytesMax, cancellation));
    }

    /// <summary>
    /// Runs statements in the transaction and streams their result, which has no size limit and is never held in memory
    /// in full.
    /// </summary>
    /// <remarks>
    /// The statements have run when this method returns, so you can run further statements or call
    /// <see cref="CommitAsync"/> before reading all chunks. See <c>SqliteStateMachine.StreamAsync</c> for the chunk
    /// format.
    /// </remarks>
    /// <param name="request">The statements. The request's user and limits are ignored.</param>
    /// <param name="cancellation">Cancels the wait, but not statements that have started.</param>
    /// <returns>
    /// The results. If the last chunk has a <see cref="SqlAnswer.Refusal"/>, the transaction was rolled back.
    /// </returns>
    /// <inheritdoc cref="ExecuteAsync(SqlRequest, CancellationToken)" path="/exception"/>
    public async ValueTask<SqlStream> StreamAsync(SqlRequest request, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(request);
        return SqlStream.Of(await _host.StreamAsync(request, cancellation), BeganAt);
    }

    /// <summary>Like <see cref="StreamAsync"/>, for a caller that has left the application's context.</summary>
    internal ValueTask<IAsyncEnumerable<SqlAnswer>> StreamChunksAsync(
        SqlRequest request,
        CancellationToken cancellation
    ) => _host.StreamAsync(request, cancellation);

    /// <summary>Commits the transaction.</summary>
    /// <param name="options">
    /// The timeout and session. Without a session, the commit is resent if the response is lost. A remote transaction
    /// ignores this session and uses that of its write delegate, and its outcome can't be looked up after this timeout.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the commit.</param>
    /// <returns>
    /// The commit's log index, or <see cref="BeganAt"/> if the transaction wrote nothing and so had nothing to commit.
    /// </returns>
    /// <exception cref="TransactionConflictException">
    /// Concurrent writes changed the results that the transaction saw. Nothing was applied. Retry the transaction.
    /// </exception>
    /// <exception cref="TransactionRefusedException">
    /// The commit was rejected, for example for a foreign key violation. Nothing was applied. <see cref="IsOpen"/>
    /// indicates whether the transaction is still open.
    /// </exception>
    /// <exception cref="RejectedException">
    /// The commit wasn't applied and never will be, for example because the cluster has no leader.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The commit may or may not take effect. Use <c>GraftGroup.ResolveAsync</c> to find out.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled. If the commit was already submitted, its outcome is unknown.
    /// </exception>
    public async ValueTask<LogIndex> CommitAsync(
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return await _host.CommitAsync(options, cancellation) ?? BeganAt;
    }

    /// <summary>Rolls back the transaction if it is open.</summary>
    public ValueTask RollbackAsync() => CallerContext.Run(_host.RollbackAsync);

    /// <summary>Rolls back the transaction if it is open.</summary>
    public ValueTask DisposeAsync() => RollbackAsync();

    /// <exception cref="TransactionRefusedException">
    /// The transaction was aborted, rather than ended by the caller.
    /// </exception>
    internal void ThrowIfBroken()
    {
        if (_host.WhyBroken is { } failure)
        {
            throw TransactionRefusedException.Of(failure);
        }
    }
}
