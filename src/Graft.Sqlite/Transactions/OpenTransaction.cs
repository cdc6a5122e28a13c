using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>An interactive transaction that is open on this node. Thread-safe; calls are serialized.</summary>
/// <param name="manager">The manager that owns the transaction.</param>
/// <param name="id">The transaction's id on this node.</param>
/// <param name="options">The options that the transaction was begun with.</param>
/// <param name="time">The clock.</param>
#pragma warning disable CA1001 // The wait handle of _callLock is never used, so the semaphore needs no disposal.
internal sealed class OpenTransaction(
    TransactionManager manager,
    ulong id,
    SqlTransactionOptions options,
    TimeProvider time
)
#pragma warning restore CA1001
{
    // Longer SQL texts contain inline values, and are not kept for conflict reports.
    private const int KeptTextBytes = 4096;

    private static readonly TimeSpan InterruptPause = TimeSpan.FromMilliseconds(20);

    // Serializes the calls. Initially held, and released once the transaction has begun.
    private readonly SemaphoreSlim _callLock = new(0, 1);
    private readonly List<string> _texts = [];
    private long _began = time.GetTimestamp();
    private long _lastUsed = time.GetTimestamp();
    private readonly Lock _fork = new();
    private ForkedSession? _forked;
    private IRowIds? _ids;
    private SqlFailure? _endReason;
    private long _bytes;
    private int _users = 1;
    private RunningTransaction? _running;
    private TrackedWork? _work;

    /// <summary>Creates the error for a transaction that has lost its fork and must be retried.</summary>
    /// <param name="detail">Additional information for the message.</param>
    internal static SqlFailure Gone(string detail = "") =>
        new(
            SqlFailure.OfRequest,
            ResultCode.BusySnapshot,
            $"the transaction's database snapshot was lost{detail}; retry the transaction"
        );

    internal ulong Id { get; } = id;

    /// <summary>The last log entry that the transaction is known to see.</summary>
    internal LogIndex BeganAt { get; set; }

    /// <summary>Deduplicates the calls of a remote client.</summary>
    internal RepeatedCalls Repeated { get; } = new();

    internal SqlTransactionOptions Options { get; } = options;

    /// <summary>The transaction's use of the write lock; null for an optimistic transaction.</summary>
    internal TransactionLock? WriteLock { get; init; }

    internal LockOutcome LockOutcome =>
        WriteLock?.State switch
        {
            null => Options.TakesWriteLock ? LockOutcome.Off : LockOutcome.NotRequested,
            WriteLockState.Yielded => LockOutcome.Yielded,
            WriteLockState.Lost => LockOutcome.Lost,
            _ => LockOutcome.Held,
        };

    /// <summary>The maximum lifetime, which doesn't include the wait for the write lock.</summary>
    internal TimeSpan Lifetime =>
        Options.LifeMax < SqlTransactionOptions.LifeCeiling ? Options.LifeMax : SqlTransactionOptions.LifeCeiling;

    /// <summary>The longest wait for the write lock.</summary>
    internal TimeSpan LockTimeout =>
        Options.LockTimeout > TimeSpan.Zero && Options.LockTimeout < Lifetime ? Options.LockTimeout : Lifetime;

    /// <summary>Whether the transaction waits for the write lock, and has no fork yet.</summary>
    internal bool IsQueued { get; set; }

    /// <summary>The user's account at the start of the transaction.</summary>
    internal Account? Account { get; set; }

    /// <summary>Whether the transaction accepts calls and can be committed.</summary>
    internal bool IsOpen => Volatile.Read(ref _endReason) is null;

    /// <summary>The reason the transaction was aborted; null if it is still open or was ended by the user.</summary>
    internal SqlFailure? WhyBroken =>
        Volatile.Read(ref _endReason) is { } reason && !ReferenceEquals(reason, TransactionRefusedException.Ended)
            ? reason
            : null;

    /// <summary>Whether the last call succeeded and no statement so far may have written.</summary>
    internal bool HasOnlyRead { get; private set; }

    /// <summary>The time since the transaction began.</summary>
    internal TimeSpan Age => time.GetElapsedTime(_began);

    /// <summary>The time since the transaction was last used; zero while a call is running or waiting.</summary>
    internal TimeSpan IdleFor =>
        Volatile.Read(ref _users) > 0 ? TimeSpan.Zero : time.GetElapsedTime(Volatile.Read(ref _lastUsed));

    /// <summary>Whether the transaction's fork is lost, and won't be replaced.</summary>
    internal bool IsLost => Volatile.Read(ref _forked) is { IsLost: true } && WriteLock is not { IsBehind: true };

    /// <summary>The reason the transaction has expired; null if no time limit has been reached.</summary>
    internal string? WhyExpired
    {
        get
        {
            TimeSpan lifetime = WriteLock is { State: WriteLockState.Waiting } ? TimeSpan.MaxValue : Lifetime;
            return Age >= lifetime
                    ? string.Create(
                        CultureInfo.InvariantCulture,
                        $"it reached the maximum duration of {lifetime.TotalSeconds:0.#} s"
                    )
                : IdleFor >= Options.IdleMax
                    ? string.Create(
                        CultureInfo.InvariantCulture,
                        $"it was idle for {Options.IdleMax.TotalSeconds:0.#} s"
                    )
                : null;
        }
    }

    /// <summary>Whether the manager is ending the transaction, which may have to wait for a running call.</summary>
    internal bool IsEnding { get; set; }

    /// <inheritdoc cref="WriteLimits.Allowed"/>
    internal TimeSpan TimeLimit => Volatile.Read(ref _forked)?.Limits?.Allowed ?? TimeSpan.Zero;

    /// <summary>Lists the transaction as activity until it is closed.</summary>
    internal void Track() => _work = manager.Activity.Track(_running = new RunningTransaction(manager, this));

    /// <inheritdoc cref="ForkedSession.Abandon"/>
    internal void Abandon()
    {
        lock (_fork)
        {
            _forked?.Abandon();
        }
    }

    /// <summary>Begins the transaction. <see cref="Admit"/> must be called next.</summary>
    internal void Begin(ForkedSession forked, in TransactionHead head, StatementRights? rights)
    {
        forked.Begin(head, rights);
        _began = WriteLock is null ? _began : time.GetTimestamp();
        _ids = head.Ids;
        Volatile.Write(ref _forked, forked);
    }

    /// <summary>
    /// Called once the transaction has begun or failed to begin. Until then, calls and rollbacks wait.
    /// </summary>
    internal void Admit()
    {
        EndUse();
        _callLock.Release();
    }

    /// <summary>Runs a call whose result has no size limit.</summary>
    /// <returns>The result. The call has already completed.</returns>
    /// <inheritdoc cref="CallAsync(SqlRequest, int, CancellationToken)"/>
    internal async ValueTask<StreamingResult> StreamAsync(SqlRequest request, CancellationToken cancellation)
    {
        ResultChunks chunks = manager.NewChunks();
        try
        {
            ReadOnlyMemory<byte> last = await CallAsync(request, int.MaxValue, chunks, cancellation);
            if (SqlAnswerCodec.IsRefused(last.Span))
            {
                chunks.Restart();
            }

            chunks.End(last);
            return new StreamingResult(chunks, Task.CompletedTask)
            {
                OnTake = WriteLock is null ? null : WriteLock.Touch,
            };
        }
        catch
        {
            chunks.Dispose();
            throw;
        }
    }

    /// <summary>Runs a call.</summary>
    /// <param name="request">The statements. The request's user, step budget and result limit are ignored.</param>
    /// <param name="answerBytesMax">The maximum size of the result.</param>
    /// <param name="cancellation">Cancels the wait for an earlier call.</param>
    /// <returns>The encoded result. If the whole call was rejected, the transaction is aborted.</returns>
    /// <exception cref="TransactionRefusedException">The transaction has ended.</exception>
    internal ValueTask<ReadOnlyMemory<byte>> CallAsync(
        SqlRequest request,
        int answerBytesMax,
        CancellationToken cancellation
    ) => CallAsync(request, Math.Min(answerBytesMax, SqlQuery.AnswerBytesCeiling), null, cancellation);

    private async ValueTask<ReadOnlyMemory<byte>> CallAsync(
        SqlRequest request,
        int answerBytesMax,
        ResultChunks? chunks,
        CancellationToken cancellation
    )
    {
        byte[] call = SqlCommandCodec.EncodeCall(request with { AnswerBytesMax = answerBytesMax });
        ReadOnlyMemory<byte> result = default;
        return await SerializeAsync(
            async forked =>
            {
                HasOnlyRead = false;
                if (!manager.HasSameRights(this))
                {
                    var changed = new SqlFailure(
                        SqlFailure.OfRequest,
                        ResultCode.BusySnapshot,
                        $"the permissions of {Options.User} have changed; retry the transaction"
                    );
                    await CloseAsync(changed);
                    throw TransactionRefusedException.Of(changed);
                }

                _texts.Add(request.Statements is [{ TextBytes: <= KeptTextBytes } first, ..] ? first.Sql : "");
                await (WriteLock?.ConfirmAsync() ?? Task.CompletedTask);
                forked = await RunOnCurrentDataAsync(RunAsync, fork =>
                    WriteLock!.CheckAsync(fork.Run().CheckCommand(Options.User))
                );
                if (WriteLock is { IsLost: true } && forked.HasWritten && manager.Locks(Options))
                {
                    forked = await RegainLockAsync(forked.CopyCalls()[..^1], cancellation);
                    chunks?.Restart();
                    await RunAsync(forked);
                }

                if (!forked.IsActive)
                {
                    await CloseAsync(SqlAnswerCodec.Decode(result).FirstFailure ?? TransactionRefusedException.Ended);
                    return result;
                }

                SqlFailure? reason =
                    Options.IsReadOnly && forked.HasWritten
                        ? new SqlFailure(
                            SqlFailure.OfRequest,
                            ResultCode.ReadOnly,
                            "attempt to write a readonly database"
                        )
                        : manager.ReserveCallMemory(forked.Run().CommandBytes, ref _bytes, Options.Asker);
                if (reason is null)
                {
                    HasOnlyRead = !forked.NeedsCommit;
                    return result;
                }

                await CloseAsync(reason);
                throw TransactionRefusedException.Of(reason);
            },
            cancellation
        );

        async Task RunAsync(ForkedSession fork)
        {
            await manager.Workers.RunAsync(() => result = _running!.Run(call, () => fork.Run().Call(call, chunks)));

            // Encoding a long response takes time, and the group's next turn may be deferred to a poller thread.
            if (
                InlineWork.IsOwnEvent
                && (result.Length > PendingRead.InlineResultBytesMax || chunks is { IsLarge: true })
            )
            {
                await Task.Yield();
            }
        }
    }

    /// <summary>Creates the commit command and closes the transaction.</summary>
    /// <returns>
    /// Null if there is nothing to commit. If only the connection's temporary objects have changed, the commit's result
    /// instead of a command (<see cref="SqlAnswerCodec.IsDone"/>).
    /// </returns>
    /// <exception cref="TransactionRefusedException">
    /// The transaction cannot be committed. <see cref="IsOpen"/> shows whether it is still open.
    /// </exception>
    internal ValueTask<byte[]?> PrepareAsync(CancellationToken cancellation) =>
        SerializeAsync(
            async forked =>
            {
                byte[]? command = null;
                SqlFailure? reason = null;
                if (forked.NeedsCommit)
                {
                    // The check of the last call included the commit.
                    forked = await RunOnCurrentDataAsync(
                        fork => manager.Workers.RunAsync(() => Prepare(fork.Run())),
                        _ => Task.FromResult(reason is null)
                    );
                }

                if (reason is null || !forked.IsActive)
                {
                    await CloseAsync(
                        reason ?? TransactionRefusedException.Ended,
                        keepsIds: command is not null && !SqlAnswerCodec.IsDone(command)
                    );
                }

                return reason is null ? command : throw TransactionRefusedException.Of(reason);

                void Prepare(TransactionRun run)
                {
                    reason = run.WhyNotCommit();
                    if (reason is null)
                    {
                        command = run.HasWritten ? run.Command() : run.LocalResult();
                        _forked!.RollBack();
                    }
                }
            },
            cancellation
        );

    /// <summary>Rolls back the transaction if it is open.</summary>
    /// <param name="reason">The error that later calls receive; null if the user requested the rollback.</param>
    internal async ValueTask EndAsync(SqlFailure? reason = null)
    {
        WriteLock?.Release();
        Task lockTask = EnterAsync();
        if (reason is not null && !lockTask.IsCompleted)
        {
            // Without a step budget, the running call might never return.
            _work?.TryStop(reason);
        }

        while (reason is null && !lockTask.IsCompleted)
        {
            // The running statement's result is not needed, so interrupt the statement.
            lock (_fork)
            {
                _forked?.Interrupt();
            }

            try
            {
                await lockTask.WaitAsync(InterruptPause, time);
            }
            catch (TimeoutException)
            {
                // The statement had not started yet, so interrupt again.
            }
        }

        await lockTask;
        try
        {
            await CloseAsync(reason ?? TransactionRefusedException.Ended);
        }
        finally
        {
            _callLock.Release();
        }

        // A timed wait for the semaphore's own task would complete on the thread pool, outside a simulation.
        async Task EnterAsync() => await _callLock.WaitAsync(CancellationToken.None);
    }

    /// <summary>Records the transaction's outcome and releases the unused rowids.</summary>
    /// <param name="failure">
    /// The reason the transaction was not committed; null after a commit, or if the outcome is unknown.
    /// </param>
    /// <param name="isCommitted">Whether the transaction was committed.</param>
    internal void Settle(SqlFailure? failure, bool isCommitted = false)
    {
        WriteLock?.Release();
        Interlocked.Exchange(ref _ids, null)?.Dispose();
        _work?.End();
        manager.Remove(this);
        if (isCommitted)
        {
            manager.RecordCommit();
        }

        if (failure is { Code: ResultCode.BusySnapshot })
        {
            manager.RecordConflict(ConflictTable.Find(failure.Message, _texts));
        }
    }

    // Runs a step of the transaction, and returns the fork on which it ran. The holder of the write lock may have a
    // fork that lacks writes in flight. Unless the result is valid despite those, the step runs again after them.
    private async ValueTask<ForkedSession> RunOnCurrentDataAsync(
        Func<ForkedSession, Task> run,
        Func<ForkedSession, Task<bool>> isValid
    )
    {
        ForkedSession forked = _forked!;
        if (WriteLock is { IsBehind: true } writeLock)
        {
            TransactionCall[] earlier = forked.CopyCalls();
            bool hasRun = !writeLock.CanCatchUp;
            try
            {
                await (hasRun ? run(forked) : Task.CompletedTask);
                if (hasRun && await isValid(forked))
                {
                    return forked;
                }
            }
            catch (SqliteException) when (forked.IsLost)
            {
                // One of the earlier writes has replaced the database.
                forked.MarkBroken();
                if (!await writeLock.CatchUpAsync())
                {
                    throw;
                }
            }

            if (!writeLock.IsBehind || await writeLock.CatchUpAsync())
            {
                forked = await ReplayOnNewForkAsync(earlier, LockOutcome);
            }
            else if (hasRun)
            {
                return forked;
            }
        }

        await run(forked);
        return forked;
    }

    // Programs written for SQLite don't expect COMMIT to fail, and some ignore its error. So a writer that has lost the
    // lock takes it again, and validates its earlier calls now. A transaction that only reads needs neither.
    private async ValueTask<ForkedSession> RegainLockAsync(TransactionCall[] earlier, CancellationToken cancellation)
    {
        LockOutcome loss = LockOutcome;
        try
        {
            await WriteLock!.AcquireAsync(_forked!.Settings.Head.Seed, LockTimeout, cancellation);
            await WriteLock.CatchUpAsync();
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            const string Message = "the write lock could not be taken again in time; retry the transaction";
            SqlFailure failure = loss.Explain(new SqlFailure(SqlFailure.OfRequest, ResultCode.BusySnapshot, Message));
            await CloseAsync(failure);
            cancellation.ThrowIfCancellationRequested();
            throw TransactionRefusedException.Of(failure);
        }

        return await ReplayOnNewForkAsync(earlier, loss);
    }

    private async ValueTask<ForkedSession> ReplayOnNewForkAsync(TransactionCall[] calls, LockOutcome cause)
    {
        SqlFailure? failure = null;
        try
        {
            ForkedSession forked = await manager.ForkAgainAsync(TakeFork()!);
            Volatile.Write(ref _forked, forked);
            BeganAt = LogIndex.Max(BeganAt, WriteLock!.Index);
            if (calls.Length > 0)
            {
                await manager.Workers.RunAsync(() => failure = forked.Run().Replay(calls));
            }

            if (failure is null)
            {
                return forked;
            }
        }
        catch (Exception exception) when (exception is TransactionRefusedException or InvalidOperationException)
        {
            failure = Gone($" ({exception.Message})");
        }

        failure = cause.Explain(failure);
        await CloseAsync(failure);
        throw TransactionRefusedException.Of(failure);
    }

    /// <summary>Detaches the fork, which no call may be using.</summary>
    internal ForkedSession? TakeFork()
    {
        lock (_fork)
        {
            return Interlocked.Exchange(ref _forked, null);
        }
    }

    private async ValueTask<T> SerializeAsync<T>(Func<ForkedSession, ValueTask<T>> work, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _users);
        WriteLock?.SetBusy(true);
        try
        {
            await using CancellationTokenRegistration watch = WriteLock?.WatchClient(cancellation) ?? default;
            await _callLock.WaitAsync(cancellation);
            try
            {
                T result = (_endReason ?? _work?.Reason) is { } endReason
                    ? throw TransactionRefusedException.Of(endReason)
                    : await work(_forked!);
                return _work?.Reason is { } stopped ? throw TransactionRefusedException.Of(stopped) : result;
            }
            catch (Exception) when (_work?.Reason is { } stopped)
            {
                await CloseAsync(stopped);
                throw TransactionRefusedException.Of(stopped);
            }
            catch (SqliteException exception)
            {
                _forked?.MarkBroken();
                manager.Failed?.Invoke(exception);
                SqlFailure conflict = MemoryScope.IsShortage(exception)
                    ? MemoryErrors.Transaction
                    : Gone($" ({exception.Message})");
                await CloseAsync(conflict);
                throw TransactionRefusedException.Of(conflict);
            }
            finally
            {
                _callLock.Release();
            }
        }
        finally
        {
            EndUse();
        }
    }

    private void EndUse()
    {
        Volatile.Write(ref _lastUsed, time.GetTimestamp());
        if (Interlocked.Decrement(ref _users) == 0)
        {
            WriteLock?.SetBusy(false);
        }
    }

    private async ValueTask CloseAsync(SqlFailure reason, bool keepsIds = false)
    {
        if (_endReason is not null)
        {
            return;
        }

        reason = _work?.End() ?? reason;
        Volatile.Write(ref _endReason, reason);
        manager.Forget(ref _bytes, Options.Asker);
        if (TakeFork() is { } forked)
        {
            await manager.TakeBackAsync(forked);
        }

        if (!keepsIds)
        {
            Settle(reason);
        }
    }
}
