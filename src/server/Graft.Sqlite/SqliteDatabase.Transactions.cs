using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// <content>Interactive transactions, and writes that are retried when their response is lost.</content>
/// </summary>
public sealed partial class SqliteDatabase
{
    /// <summary>The default maximum number of attempts for <see cref="InTransactionAsync"/>.</summary>
    public const int DefaultAttemptsMax = 20;

    // Allows time for opening a fork, which reads the schema.
    private static readonly TimeSpan BeginTimeout = TimeSpan.FromSeconds(30);

    private readonly NumberedWrites _numbered;

    /// <summary>
    /// Executes a request exactly once. Unlike <see cref="ExecuteAsync"/>, this retries after a lost response until the
    /// outcome is known or the timeout expires.
    /// </summary>
    /// <param name="request">The statements to execute.</param>
    /// <param name="timeout">The timeout for the whole call, including retries. Zero means 10 seconds.</param>
    /// <param name="cancellation">Cancels the wait. The request may still take effect.</param>
    /// <inheritdoc cref="ExecuteAsync" path="/exception"/>
    public ValueTask<SqlWritten> ExecuteOnceAsync(
        SqlRequest request,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        return TemporaryRequests.Matches(request)
            ? TemporaryRequests.RunAsync(this, request, timeout, SendOnceAsync, cancellation)
            : SendOnceAsync(timeout);

        ValueTask<SqlWritten> SendOnceAsync(TimeSpan left) =>
            _numbered.SendAsync(options => ReplicateAsync(request, options, cancellation), left, cancellation);
    }

    /// <summary>Like <see cref="ExecuteOnceAsync"/>, but with a number from a client's session.</summary>
    internal ValueTask<SqlWritten> ExecuteNumberedAsync(
        SqlRequest request,
        WriteOptions number,
        CancellationToken cancellation
    ) => _numbered.SendNumberedAsync(options => ReplicateAsync(request, options, cancellation), number, cancellation);

    /// <summary>
    /// Begins an interactive transaction on this node. The transaction stays open until it is committed or rolled back.
    /// </summary>
    /// <remarks>The transaction sees everything that was committed on any node before this call.</remarks>
    /// <param name="options">The transaction's options; null for the defaults.</param>
    /// <param name="timeout">
    /// How long to wait for this node's state to catch up, and then for other transactions to release the write lock.
    /// Zero means the default timeout for the former, and <see cref="SqlTransactionOptions.LifeMax"/> for the latter.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="OverloadedException">
    /// The limit on open transactions or on waiting reads has been reached.
    /// </exception>
    /// <exception cref="TransactionRefusedException">The wait for the write lock timed out.</exception>
    /// <exception cref="RejectedException">The database has not been converted yet.</exception>
    /// <exception cref="ReadFailedException">This node's state did not catch up in time.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async ValueTask<SqlTransaction> BeginAsync(
        SqlTransactionOptions? options = null,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        return new SqlTransaction(new LocalTransaction(this, await BeginCoreAsync(options, timeout, cancellation)));
    }

    private async ValueTask<OpenTransaction> BeginCoreAsync(
        SqlTransactionOptions? options,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        options = SqlTransactionOptions.Validate(options);
        options = timeout > TimeSpan.Zero ? options with { LockTimeout = timeout } : options;
        await AgreeBeforeAsync(timeout, cancellation);
        await RequireConnectionsAsync("begin a transaction", timeout, cancellation);
        OpenTransaction? open = null;
        RejectedException? rejection = null;
        ReadConsistency level = options.Consistency with { PrecedesLock = Machine.Transactions.Locks(options) };
        QueryResult fresh = await Group.ReadAsync(
            AskAsync,
            BeginTimeout,
            level,
            timeout,
            options.IsServed,
            cancellation
        );
        if (rejection is not null)
        {
            throw rejection;
        }

        try
        {
            // Wait for the lock outside the read, which has its own timeout.
            open ??= await Machine.Transactions.BeginAsync(options, cancellation);
        }
        catch (Exception failure) when (failure is SqliteException or InvalidOperationException)
        {
            throw new QueryFailedException(failure);
        }

        open.BeganAt = fresh.Applied;
        return open;

        async ValueTask AskAsync(CancellationToken token)
        {
            Machine.Named.ThrowIfRetired();
            try
            {
                open = Machine.Transactions.Locks(options)
                    ? null
                    : await Machine.Transactions.BeginAsync(options, token);
            }
            catch (RejectedException exception)
            {
                rejection = exception;
            }
        }
    }

    /// <summary>Finds an open transaction on this node by its id, for a server that keeps only the id.</summary>
    /// <param name="id">The transaction's <see cref="SqlTransaction.Id"/>.</param>
    /// <param name="asker">
    /// The user that the transaction counts against. Must equal the user in <see cref="SqlTransactionOptions.Asker"/>.
    /// </param>
    /// <param name="user">
    /// The user whose permissions apply, or null for full access. Must equal <see cref="SqlTransactionOptions.User"/>.
    /// </param>
    /// <returns>The transaction; null if none matches.</returns>
    public SqlTransaction? FindTransaction(ulong id, string? asker = null, string? user = null) =>
        Machine.Transactions.Find(id) is { } open && open.Options.Asker?.User == asker && open.Options.User == user
            ? new SqlTransaction(new LocalTransaction(this, open))
            : null;

    /// <summary>
    /// Runs a function in a transaction and commits it. On a conflict with concurrent writes, runs the function again
    /// in a new transaction that begins with the write lock, or after a short pause if the cluster's lock is off.
    /// </summary>
    /// <param name="work">
    /// The function to run. It may run several times, so avoid side effects outside the transaction. The function may
    /// commit or roll back the transaction itself, and must commit in order to keep its changes after a SQL error.
    /// </param>
    /// <param name="options">The transaction's options; null for the defaults.</param>
    /// <param name="attemptsMax">The maximum number of attempts.</param>
    /// <param name="cancellation">Cancels the operation, but not a commit that has already been sent.</param>
    /// <returns>The function's result from the last attempt.</returns>
    /// <exception cref="TransactionConflictException">Every attempt had a conflict.</exception>
    /// <exception cref="TransactionRefusedException">
    /// A statement failed, and the function left the transaction open. The transaction was rolled back.
    /// </exception>
    /// <inheritdoc cref="SqlTransaction.CommitAsync" path="/exception"/>
    public async ValueTask<T> InTransactionAsync<T>(
        Func<SqlTransaction, ValueTask<T>> work,
        SqlTransactionOptions? options = null,
        int attemptsMax = DefaultAttemptsMax,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(work);
        for (int attempts = 1; ; attempts++)
        {
            try
            {
                OpenTransaction open = await BeginCoreAsync(options, default, cancellation);
                await using var transaction = new SqlTransaction(new LocalTransaction(this, open));
                T result = await work(transaction);
                transaction.ThrowIfBroken();
                if (transaction.IsOpen)
                {
                    ThrowIfFailed(open);
                    await transaction.CommitAsync(default, cancellation);
                }

                return result;
            }
            catch (TransactionConflictException) when (attempts < attemptsMax)
            {
                options = (options ?? new SqlTransactionOptions()) with { TakesWriteLock = true, IsOptimistic = false };
                if (!Machine.Transactions.Locks(options))
                {
                    await Machine.Time.PauseAsync(Machine.Transactions.PauseAfter(attempts), cancellation);
                }
            }
        }
    }

    /// <summary>Commits a transaction that is open on this node.</summary>
    /// <param name="open">The transaction.</param>
    /// <param name="options">
    /// The deadline and session. Without a session, the command is retried until the outcome is known or the timeout
    /// expires.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <inheritdoc cref="SqlTransaction.CommitAsync" path="/exception"/>
    internal async ValueTask<EncodedWrite> CommitAsync(
        OpenTransaction open,
        WriteOptions options,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        byte[]? command = await open.PrepareAsync(cancellation);
        if (command is null || SqlAnswerCodec.IsDone(command))
        {
            return new EncodedWrite(command, default);
        }

        CommandSender? sender = open.Options.Sender;
        SqlFailure? failure = null;
        LogIndex? commit = null;
        try
        {
            WriteResult written =
                options.Session != 0
                    ? await SubmitAsync(
                        command,
                        sender,
                        options with
                        {
                            RequestDigest = RequestDigest.Commit,
                        },
                        cancellation
                    )
                    : await _numbered.SendNumberedAsync(
                        numbered => SubmitAsync(command, sender, numbered, cancellation),
                        open.Options.NumberCommit?.Invoke() ?? options,
                        cancellation
                    );
            ReadOnlyMemory<byte> result = ResultFor(open.Options.User, written);
            failure = SqlAnswerCodec.FindFailure(result);
            commit = failure is null ? written.Index : null;
            return failure is null
                ? new EncodedWrite(result, written.Index)
                : throw TransactionRefusedException.Of(open.LockOutcome.Explain(failure));
        }
        finally
        {
            open.Settle(failure, commit);
        }
    }

    // A SQL error is only a result, which the function may not have checked.
    private static void ThrowIfFailed(OpenTransaction open)
    {
        if (open.FirstFailure is { } failure)
        {
            string message =
                $"a statement failed, so the transaction was rolled back: {failure.Message}. To keep the other "
                + "statements, call CommitAsync in the function";
            throw new TransactionRefusedException(failure with { Message = message });
        }
    }

    // Reusing a session sequence number returns the first result, even if that result belongs to another user.
    private static ReadOnlyMemory<byte> ResultFor(string? user, WriteResult result) =>
        user is null
            ? result.Answer
            : SqlWire.AnswerFor(user, result.Answer)
                ?? throw new RejectedException(
                    RejectReason.Unauthorized,
                    "Another user already used this session sequence number, so its result is not available to you."
                );
}
