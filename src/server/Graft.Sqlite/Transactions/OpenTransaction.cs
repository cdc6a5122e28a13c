using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>An interactive transaction that is open on this node. Thread-safe; calls are serialized.</summary>
/// <param name="manager">The manager that owns the transaction.</param>
/// <param name="id">The transaction's id on this node.</param>
/// <param name="options">The options that the transaction was begun with.</param>
/// <param name="writeLock">The transaction's use of the write lock; null for an optimistic transaction.</param>
/// <param name="time">The clock.</param>
#pragma warning disable CA1001 // The wait handle of _callLock is never used, so the semaphore needs no disposal.
internal sealed class OpenTransaction(
    TransactionManager manager,
    ulong id,
    SqlTransactionOptions options,
    TransactionLock? writeLock,
    TimeProvider time
)
#pragma warning restore CA1001
{
    // Longer SQL texts contain inline values, and are not kept for conflict reports.
    private const int KeptTextBytes = 4096;

    private static readonly TimeSpan InterruptPause = TimeSpan.FromMilliseconds(20);

    // Waits extend the lifetime by at most this much, because a transaction older than 15 minutes can't commit.
    private static readonly TimeSpan ExtensionMax = TimeSpan.FromMinutes(5);

    // Serializes the calls. Initially held, and released once the transaction has begun.
    private readonly SemaphoreSlim _callLock = new(0, 1);
    private readonly List<ReadOnlyMemory<byte>> _texts = [];
    private long _firstAt;
    private long _began = time.GetTimestamp();
    private long _lastUsed = time.GetTimestamp();
    private (DateTimeOffset Time, long Timestamp) _start;
    private string? _firstText;
    private IdShare? _ids;
    private SqlFailure? _endReason;
    private long _bytes;
    private int _users = 1;
    private TrackedWork? _work;

    // The pieces of the next call that have arrived.
    private ReadOnlyMemory<byte>[] _pieces = [];

    // A queue that has never held a chunk has nothing to dispose, and serves the next call.
    private ResultChunks? _unusedChunks;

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
    internal LogIndex BeganAt
    {
        get => LogIndex.Max(LogIndex.Max(field, Runner.Applied), writeLock?.Index ?? default);
        set;
    }

    /// <summary>Deduplicates the calls of a remote client.</summary>
    internal RepeatedCalls Repeated { get; } = new();

    internal SqlTransactionOptions Options { get; } = options;

    /// <summary>The transaction's use of the write lock; null unless it has asked for the lock.</summary>
    internal TransactionLock? WriteLock => writeLock is { IsRequested: true } ? writeLock : null;

    /// <summary>Whether the transaction writes without the write lock.</summary>
    internal bool IsOptimistic => writeLock is null;

    private bool LocksLate => !IsOptimistic && !Options.TakesWriteLock;

    /// <summary>Runs the calls. Created by <see cref="Track"/>, before other threads can use it.</summary>
    internal TransactionRunner Runner => field ??= new TransactionRunner(manager, this, writeLock);

    /// <summary>Whether the client should commit with a <see cref="CommitReference"/>.</summary>
    internal bool IsReferable => Runner.Last.HasWritten && manager.OffersReferences;

    internal LockOutcome LockOutcome =>
        WriteLock?.State switch
        {
            null => IsOptimistic && Options.UsesWriteLock ? LockOutcome.Off : LockOutcome.NotRequested,
            WriteLockState.Released when writeLock!.WasDisconnected => LockOutcome.Disconnected,
            WriteLockState.Yielded => LockOutcome.Yielded,
            WriteLockState.Lost => LockOutcome.Lost,
            _ => LockOutcome.Held,
        };

    /// <summary>The maximum lifetime, which doesn't include the wait for the write lock.</summary>
    internal TimeSpan Lifetime =>
        Options.LifeMax < SqlTransactionOptions.LifeCeiling ? Options.LifeMax : SqlTransactionOptions.LifeCeiling;

    /// <summary>The longest wait for the write lock.</summary>
    internal TimeSpan LockTimeout
    {
        get => field > TimeSpan.Zero && field < Lifetime ? field : Lifetime;
        set;
    } = options.LockTimeout;

    /// <summary>The longest wait for a free write lock, unless <see cref="LockTimeout"/> is longer.</summary>
    internal TimeSpan GrantTimeout => Options.IsLockTimeoutDeadline ? TimeSpan.Zero : TransactionLock.GrantTimeout;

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

    /// <summary>The transaction's first failed statement; null if there is none.</summary>
    internal SqlFailure? FirstFailure { get; private set; }

    /// <summary>Whether the last call succeeded and no statement so far may have written.</summary>
    internal bool HasOnlyRead { get; private set; }

    /// <summary>The current time: the leader's once the lock has been granted, and until then this node's.</summary>
    internal CallTime Now =>
        writeLock?.LeaderTime is { } leaderTime
            ? new CallTime(leaderTime, TimeOrder.Required)
            : new CallTime(
                _start.Time + time.GetElapsedTime(_start.Timestamp),
                Options.IsSingleRequest ? TimeOrder.Adjusted : TimeOrder.None
            );

    /// <summary>The time since the transaction began.</summary>
    internal TimeSpan Age => time.GetElapsedTime(_began);

    /// <summary>The time since the transaction was last used; zero while a call is running or waiting.</summary>
    internal TimeSpan IdleFor =>
        Volatile.Read(ref _users) > 0 ? TimeSpan.Zero : time.GetElapsedTime(Volatile.Read(ref _lastUsed));

    /// <summary>The reason the transaction has expired; null if no time limit has been reached.</summary>
    internal string? WhyExpired
    {
        get
        {
            TimeSpan lifetime = WriteLock is { State: WriteLockState.Waiting } ? TimeSpan.MaxValue : Lifetime;
            TimeSpan waited = writeLock?.Waited ?? TimeSpan.Zero;
            return Age - (waited < ExtensionMax ? waited : ExtensionMax) >= lifetime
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

    /// <summary>Lists the transaction as activity until it is closed.</summary>
    internal void Track() => _work = manager.Activity.Track(Runner.Activity);

    /// <summary>Begins the transaction. <see cref="Admit"/> must be called next.</summary>
    internal void Begin(ForkedSession? forked, in TransactionHead head, StatementRights? rights)
    {
        _began = WriteLock is null ? _began : time.GetTimestamp();
        writeLock?.Waited = TimeSpan.Zero;
        (_ids, _start) = ((IdShare?)head.Ids, (head.Time, time.GetTimestamp()));
        Runner.Begin(forked, head, rights);
        WatchConnection(Options.Disconnected);
    }

    /// <summary>
    /// Called once the transaction has begun or failed to begin. Until then, calls and rollbacks wait.
    /// </summary>
    internal void Admit()
    {
        EndUse();
        _callLock.Release();
    }

    /// <summary>Restarts the idle time, because the client is fetching the commit. Thread-safe.</summary>
    internal void Touch()
    {
        Volatile.Write(ref _lastUsed, time.GetTimestamp());
        writeLock?.Touch();
    }

    /// <summary>Keeps a piece of the next call, which counts toward the transaction's limits.</summary>
    /// <exception cref="SqlFormatException">The piece has the wrong size. The transaction stays open.</exception>
    /// <exception cref="TransactionRefusedException">The transaction has ended.</exception>
    internal async ValueTask AddPieceAsync(ReadOnlyMemory<byte> piece)
    {
        if (piece.Length != RemoteCall.PieceBytes)
        {
            throw new SqlFormatException($"Expected a piece of {RemoteCall.PieceBytes} bytes, found {piece.Length}.");
        }

        await SerializeAsync(AddAsync, CancellationToken.None);

        async ValueTask<bool> AddAsync()
        {
            _pieces = [.. _pieces, piece];
            long bytes = Runner.Last.CommandBytes + ((long)_pieces.Length * piece.Length);
            if (manager.ReserveCallMemory(bytes, ref _bytes, Options.Asker) is not { } reason)
            {
                return true;
            }

            await CloseAsync(reason);
            throw TransactionRefusedException.Of(reason);
        }
    }

    /// <summary>Returns the statements that end with a piece, and forgets their earlier pieces.</summary>
    internal ReadOnlyMemory<byte> JoinPieces(ReadOnlyMemory<byte> last)
    {
        if (Interlocked.Exchange(ref _pieces, []) is not { Length: > 0 } pieces)
        {
            return last;
        }

        byte[] whole = HeapLimit.Allocate((pieces.Length * RemoteCall.PieceBytes) + last.Length);
        for (int i = 0; i <= pieces.Length; i++)
        {
            (i < pieces.Length ? pieces[i] : last).CopyTo(whole.AsMemory(i * RemoteCall.PieceBytes));
        }

        return whole;
    }

    /// <summary>Runs a call whose result has no size limit.</summary>
    /// <inheritdoc cref="CallAsync(SqlRequest, int, CancellationToken)"/>
    internal ValueTask<EncodedRead> RunAsync(SqlRequest request, CancellationToken cancellation) =>
        RunAsync(
            SqlCommandCodec.EncodeCall(request with { AnswerBytesMax = int.MaxValue }),
            request.TimeLimit,
            cancellation
        );

    /// <summary>Runs an encoded call, and then returns its result, as a stream if that is large.</summary>
    /// <inheritdoc cref="CallAsync(byte[], TimeSpan, CancellationToken)"/>
    internal async ValueTask<EncodedRead> RunAsync(byte[] call, TimeSpan timeLimit, CancellationToken cancellation)
    {
        ResultChunks chunks = Interlocked.Exchange(ref _unusedChunks, null) ?? manager.NewChunks();
        try
        {
            ReadOnlyMemory<byte> last = await CallAsync(call, timeLimit, chunks, cancellation);
            if (!chunks.IsLarge && last.Length <= PagedResult.PartBytesMax)
            {
                Volatile.Write(ref _unusedChunks, chunks);
                return new EncodedRead(last, Stream: null, BeganAt);
            }

            if (SqlAnswerCodec.IsRefused(last.Span))
            {
                chunks.Restart();
            }

            chunks.End(last);
            var stream = new StreamingResult(chunks, Task.CompletedTask)
            {
                OnTake = writeLock is null ? null : writeLock.Touch,
            };
            return new EncodedRead(default, stream, BeganAt);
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
    )
    {
        request = request with { AnswerBytesMax = Math.Min(answerBytesMax, SqlQuery.AnswerBytesCeiling) };
        return CallAsync(SqlCommandCodec.EncodeCall(request), request.TimeLimit, cancellation);
    }

    /// <summary>Runs an encoded call.</summary>
    /// <param name="call">The call, which must never be modified again.</param>
    /// <param name="timeLimit">The value of <see cref="SqlRequest.TimeLimit"/>.</param>
    /// <param name="cancellation">Cancels the wait for an earlier call.</param>
    /// <returns>The encoded result. If the whole call was rejected, the transaction is aborted.</returns>
    /// <exception cref="SqlFormatException">The call is malformed. The transaction stays open.</exception>
    /// <exception cref="TransactionRefusedException">The transaction has ended.</exception>
    internal ValueTask<ReadOnlyMemory<byte>> CallAsync(
        byte[] call,
        TimeSpan timeLimit,
        CancellationToken cancellation
    ) => CallAsync(call, timeLimit, chunks: null, cancellation);

    private ValueTask<ReadOnlyMemory<byte>> CallAsync(
        byte[] call,
        TimeSpan timeLimit,
        ResultChunks? chunks,
        CancellationToken cancellation
    )
    {
        SqlCommandCodec.ReadHead(call, out SqlItemReader items);
        items.Validate();
        ReadOnlyMemory<byte> text = items.ReadItem() && items.Sql.Length <= KeptTextBytes ? items.Sql : default;

        // The text outlives the call's memory reservation.
        text = call.Length <= KeptTextBytes ? text : text.ToArray();

        // The rewritten call has the same result under every rule set.
        call = SurplusPrecheck.RewriteBody(call) ?? call;
        return SerializeAsync(() => RunCallAsync(call, text, timeLimit, chunks, cancellation), cancellation);
    }

    private async ValueTask<ReadOnlyMemory<byte>> RunCallAsync(
        byte[] call,
        ReadOnlyMemory<byte> text,
        TimeSpan timeLimit,
        ResultChunks? chunks,
        CancellationToken cancellation
    )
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

        TimeSpan? earlyTime = null;
        if (LocksLate && _firstText is null && ConflictHistory.FindFirstStatement(call) is { } found)
        {
            (_firstText, _firstAt) = (found, time.GetTimestamp());
            earlyTime = manager.Conflicts.FindEarlyTime(Options.User, found);
        }

        Runner.AllowTime(timeLimit);
        TransactionStep step = await CloseOnRefusalAsync(
            Runner.CallAsync(call, chunks, earlyTime, cancellation),
            cancellation
        );
        _texts.Add(text);
        FirstFailure ??= step.CallFailure;
        ReadOnlyMemory<byte> result = step.Result;

        // Encoding a long response takes time, and the group's next turn may be deferred to a poller thread.
        if (InlineWork.IsOwnEvent && (result.Length > PendingRead.InlineResultBytesMax || chunks is { IsLarge: true }))
        {
            await Task.Yield();
        }

        if (!step.IsOpen)
        {
            await CloseAsync(SqlAnswerCodec.Decode(result).FirstFailure ?? TransactionRefusedException.Ended);
            return result;
        }

        SqlFailure? reason =
            Options.IsReadOnly && step.HasWritten
                ? new SqlFailure(SqlFailure.OfRequest, ResultCode.ReadOnly, "attempt to write a readonly database")
                : manager.ReserveCallMemory(step.CommandBytes, ref _bytes, Options.Asker);
        if (reason is null)
        {
            HasOnlyRead = !step.NeedsCommit;
            if (IsOptimistic && step.HasWritten)
            {
                manager.Writers.RecordCall(Id);
            }

            return result;
        }

        await CloseAsync(reason);
        throw TransactionRefusedException.Of(reason);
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
            async () =>
            {
                TransactionStep step = Runner.Last.NeedsCommit
                    ? await CloseOnRefusalAsync(Runner.PrepareAsync(), cancellation)
                    : new TransactionStep();
                (byte[]? command, SqlFailure? reason) = (step.Command, step.Failure);
                if (reason is null || !step.IsOpen)
                {
                    await CloseAsync(
                        reason ?? TransactionRefusedException.Ended,
                        isCommitting: command is not null && !SqlAnswerCodec.IsDone(command)
                    );
                }

                return reason is null ? command : throw TransactionRefusedException.Of(reason);
            },
            cancellation
        );

    /// <summary>Rolls back the transaction if it is open.</summary>
    /// <param name="reason">The error that later calls receive; null if the user requested the rollback.</param>
    internal async ValueTask EndAsync(SqlFailure? reason = null)
    {
        Task lockTask = EnterAsync();
        if (reason is not null && !lockTask.IsCompleted)
        {
            // Without a step budget, the running call might never return.
            _work?.TryStop(reason);
        }

        writeLock?.Release();
        while (reason is null && !lockTask.IsCompleted)
        {
            // The running statement's result is not needed, so interrupt the statement.
            Runner.Interrupt(abandons: false);
            try
            {
                await lockTask.WaitAsync(InterruptPause, time, CancellationToken.None);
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
    /// <param name="commit">The commit's log index, or zero if the client omitted it; null without a commit.</param>
    internal void Settle(SqlFailure? failure, LogIndex? commit = null)
    {
        writeLock?.Release();
        Interlocked.Exchange(ref _ids, null)?.End(commit ?? LogIndex.Zero);
        _work?.End();
        if (!manager.Remove(this))
        {
            return;
        }

        if (commit is not null)
        {
            manager.RecordCommit();
        }

        if (failure is { Code: ResultCode.BusySnapshot })
        {
            manager.Conflicts.Record(
                ConflictTable.Find(
                    failure.Message,
                    _texts.ConvertAll(static text => Encoding.UTF8.GetString(text.Span))
                )
            );
            if (_firstText is not null)
            {
                manager.Conflicts.RecordDeferred(Options.User, _firstText, _firstAt);
            }
        }
    }

    /// <inheritdoc cref="TransactionLock.WatchClient"/>
    internal CancellationTokenRegistration WatchClient(CancellationToken cancellation) =>
        writeLock?.WatchClient(cancellation) ?? default;

    /// <inheritdoc cref="TransactionLock.WatchConnection"/>
    internal void WatchConnection(CancellationToken disconnected) => writeLock?.WatchConnection(disconnected);

    private async ValueTask<TransactionStep> CloseOnRefusalAsync(
        ValueTask<TransactionStep> step,
        CancellationToken cancellation
    )
    {
        try
        {
            return await step;
        }
        catch (TransactionRefusedException refusal) when (!refusal.IsLockTimeout)
        {
            await CloseAsync(refusal.Failure);
            cancellation.ThrowIfCancellationRequested();
            throw;
        }
    }

    private async ValueTask<T> SerializeAsync<T>(Func<ValueTask<T>> work, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _users);
        writeLock?.SetBusy(true);
        try
        {
            await using CancellationTokenRegistration watch = WatchClient(cancellation);
            await _callLock.WaitAsync(cancellation);
            try
            {
                T result = (_endReason ?? _work?.Reason) is { } endReason
                    ? throw TransactionRefusedException.Of(endReason)
                    : await work();
                return _work?.Reason is { } stopped ? throw TransactionRefusedException.Of(stopped) : result;
            }
            catch (Exception) when (_work?.Reason is { } stopped)
            {
                await CloseAsync(stopped);
                throw TransactionRefusedException.Of(stopped);
            }
            catch (SqliteException exception)
            {
                Runner.MarkBroken();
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
            writeLock?.SetBusy(false);
        }
    }

    private async ValueTask CloseAsync(SqlFailure reason, bool isCommitting = false)
    {
        if (_endReason is not null)
        {
            return;
        }

        reason = _work?.End() ?? reason;
        Volatile.Write(ref _endReason, reason);
        _pieces = [];
        manager.Writers.Remove(Id);
        manager.Forget(ref _bytes, Options.Asker);
        await Runner.CloseAsync(isCommitting);
        if (!isCommitting)
        {
            Settle(reason);
        }
    }
}
