using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Prevents inserts outside a transaction from taking rowids already assigned to this node's open transactions. SQLite
/// assigns the highest rowid in the table plus one. So this class runs one insert as a transaction, which gets a rowid
/// above those of the open transactions. Later inserts then need no special handling.
/// </summary>
/// <remarks>
/// A wrong guess here causes a conflict, but never divergence between replicas (docs/internals/sqlite.md, A10).
/// </remarks>
internal sealed class RowIdConflictGuard(SqliteDatabase database, UnconfirmedResults unconfirmed)
{
    // The insert currently running as a transaction. At most one runs at a time.
    private Task? _running;

    /// <summary>Whether a write should go through <see cref="ExecuteAsync"/>.</summary>
    /// <remarks>
    /// A write with a session sequence number is excluded, because a retry must get the result cached by the log.
    /// So is a write with temporary objects or pragmas, which a transaction applies and returns differently, and a dry
    /// run, which a transaction doesn't accept.
    /// </remarks>
    internal bool ShouldHandle(SqlRequest request, WriteOptions options) =>
        options is { Session: 0, IsLocalOnly: false }
        && !request.IsDryRun
        && request.StepBudget <= SqlRequest.DefaultStepBudget
        && request.TimeLimit == TimeSpan.Zero
        && request.Connection is null or { HasTemporary: false, Pragmas: PragmaFlags.None }
        && database.Machine.MayTakeOpenIds(request);

    /// <summary>
    /// Runs a write as a transaction. If the transaction fails without taking effect, sends the write unchanged.
    /// </summary>
    /// <param name="request">The statements.</param>
    /// <param name="timeout">The timeout of the whole call, or zero for the default.</param>
    /// <param name="send">Sends the write unchanged, with the remaining timeout.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal async ValueTask<SqlWritten> ExecuteAsync(
        SqlRequest request,
        TimeSpan timeout,
        Func<TimeSpan, ValueTask<SqlWritten>> send,
        CancellationToken cancellation
    )
    {
        var deadline = new Deadline(database.Machine.Time, timeout);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        while (Interlocked.CompareExchange(ref _running, ended.Task, null) is { } other)
        {
            await other
                .WaitAsync(deadline.WaitLimit, database.Machine.Time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // Check again: the other insert may have failed or targeted another table.
            if (!other.IsCompleted || deadline.IsWaitOver || !database.Machine.MayTakeOpenIds(request))
            {
                return await send(deadline.Left);
            }
        }

        SqlWritten? written;
        try
        {
            written = await TryAsTransactionAsync(request, deadline, takesLock: false, cancellation);
        }
        finally
        {
            Volatile.Write(ref _running, null);
            ended.SetResult();
        }

        return written ?? await send(deadline.Left);
    }

    // Returns null if nothing took effect. On an error the write is sent unchanged, so that the client gets the usual
    // error response.
    private async ValueTask<SqlWritten?> TryAsTransactionAsync(
        SqlRequest request,
        Deadline deadline,
        bool takesLock,
        CancellationToken cancellation
    )
    {
        SqlAnswer? sent = null;
        try
        {
            var options = new SqlTransactionOptions
            {
                User = request.User,
                Sender = request.Sender,
                IsSingleRequest = true,
                TakesWriteLock = takesLock,
                IsOptimistic = !takesLock,

                // A long insert must run only once, as a plain write.
                StepBudget = WriteAllowance.Enforced(request.StepBudget),
            };
            await using SqlTransaction transaction = await database.BeginAsync(
                options,
                deadline.WaitLimit,
                cancellation
            );
            int answerBytesMax = Math.Min(request.AnswerBytesMax, SqlRequest.DefaultAnswerBytesMax);
            SqlAnswer answer = await transaction.ExecuteAsync(request, answerBytesMax, cancellation);
            if (answer.FirstFailure is not null)
            {
                return null;
            }

            sent = answer;
            var commit = new WriteOptions { Timeout = deadline.Left };
            return new SqlWritten(answer, await transaction.CommitAsync(commit, cancellation));
        }
        catch (TransactionConflictException) when (!takesLock)
        {
            // The commit gives the insert a new time, which changes a result that contains the time.
            return await TryAsTransactionAsync(request, deadline, takesLock: true, cancellation);
        }
        catch (TransactionRefusedException stopped) when (stopped.Failure.Code == ResultCode.Abort)
        {
            return new SqlWritten(new SqlAnswer([], 0, stopped.Failure), default);
        }
        catch (GraftException failed) when (sent is null || failed is TransactionRefusedException)
        {
            return null;
        }
        catch (UnknownOutcomeException unknown) when (sent is not null)
        {
            unconfirmed.Add(unknown, sent);
            throw;
        }
    }

    private readonly struct Deadline(TimeProvider time, TimeSpan timeout)
    {
        private static readonly TimeSpan WaitLimitMax = TimeSpan.FromSeconds(1);
        private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);

        private readonly long _began = time.GetTimestamp();

        /// <summary>The remaining time, or zero (the default timeout) if no timeout was given.</summary>
        internal TimeSpan Left => timeout <= TimeSpan.Zero ? default : AtLeastShortest(timeout - Elapsed);

        /// <summary>
        /// How long a write may wait on behalf of open transactions. Leaves most of the timeout for the write itself.
        /// </summary>
        internal TimeSpan WaitLimit =>
            timeout > TimeSpan.Zero && timeout / 4 < WaitLimitMax ? AtLeastShortest(timeout / 4) : WaitLimitMax;

        internal bool IsWaitOver => Elapsed >= WaitLimit;

        private TimeSpan Elapsed => time.GetElapsedTime(_began);

        private static TimeSpan AtLeastShortest(TimeSpan span) => span > Shortest ? span : Shortest;
    }
}
