using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>
/// Manages the interactive transactions that are open on this node. Most have a fork of the database, and each is
/// rolled back on expiry. Thread-safe.
/// </summary>
/// <param name="database">
/// Returns the current database, or throws if it accepts no transactions. Called in a job of the writer.
/// </param>
/// <param name="writer">The writer thread.</param>
/// <param name="accounts">The accounts and their permissions.</param>
/// <param name="newScratch">Creates spill storage for large results, or returns null if none is available.</param>
/// <param name="time">The clock.</param>
/// <param name="inline">Whether all work runs on the caller's thread, as in a simulation.</param>
/// <param name="budgets">The limits that this database shares with the node's others.</param>
/// <param name="memory">The budget that the database is charged to; null if there is none.</param>
/// <param name="isNamed">Whether the database is one of many.</param>
internal sealed class TransactionManager(
    Func<TransactionSource> database,
    SqliteWorker writer,
    AccountStore accounts,
    Func<ScratchBytes?> newScratch,
    TimeProvider time,
    bool inline,
    NodeBudgets budgets,
    SqliteMemory? memory,
    bool isNamed
) : IAsyncDisposable
{
    /// <summary>The maximum number of open transactions.</summary>
    internal const int OpenMax = 500;

    /// <summary>The maximum number of further transactions that wait for the write lock before they begin.</summary>
    /// <remarks>
    /// Each occupies one of a connection's 1,024 calls, to this node or to the leader, and the holder needs some too.
    /// </remarks>
    internal const int QueuedMax = 800;

    // Extra slots for a transaction that has been granted the write lock, because deferred transactions that wait
    // behind it can fill the limit. They are bounded, because holders that lose the lock stay open.
    private const int GrantedReserve = 16;

    // The number of idle sessions kept for reuse. Each takes a few hundred KiB, including the fork. More are kept only
    // while they are reused constantly.
    private const int IdleMax = 16;

    private const int ForkBytes = 512 << 10;

    // Leaves space in the commit for the transaction's settings, and for the names of its sender and account.
    private const int CallBytesMax = SqlParts.CommandBytesMax - 1024;

    // This error is never logged, so its wording doesn't depend on the rule set.
    private const string TooLarge =
        "the transaction exceeds the limit of 64 MiB for its statements and parameters, and was rolled back; commit "
        + "more often. If a library manages the transaction, give it fewer rows at a time: in pandas, call to_sql once "
        + "for each slice of the DataFrame with if_exists=\"append\", because chunksize still uses one transaction";

    // If the wall clock moves this far relative to the monotonic clock, assume that the wall clock was adjusted.
    private static readonly TimeSpan ClockSetMin = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan SweepPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ResultLifetime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IdleLifetime = TimeSpan.FromSeconds(30);

    private readonly TransactionMemory _memory = new(
        MemoryShares.Of(budgets.Memory?.Shares.Total).Requests,
        budgets.TransactionCalls,
        isNamed
    );
    private readonly IdleConnections? _sharedIdle = isNamed ? budgets.Idle : null;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, OpenTransaction> _open = [];
    private readonly List<ForkedSession> _idle = [];
    private readonly CancellationTokenSource _ended = new();

    // The offset between the wall clock and the monotonic clock when entries were last applied.
    private TimeSpan? _clockOffset;
    private Task _sweeping = Task.CompletedTask;
    private bool _isSweeping;
    private long _committed;
    private long _expired;
    private ulong _lastRandom;

    /// <summary>Called for each error that the client did not cause.</summary>
    internal Action<SqliteException>? Failed { get; init; }

    internal required ActivityMonitor Activity { get; init; }

    /// <summary>Returns the applied value of <see cref="ClusterSetting.WriteTimeLimit"/>.</summary>
    internal required Func<TimeSpan> TimeLimit { get; init; }

    /// <summary>The leader's write lock; null unless a node drives the state machine.</summary>
    internal IWriteLock? WriteLock { get; set; }

    /// <summary>Returns the cluster's <c>write-lock</c> setting.</summary>
    internal Func<TimeSpan>? LockLimit { get; set; }

    internal ConflictHistory Conflicts { get; } = new(time);

    /// <summary>The threads that run calls.</summary>
    internal TransactionWorkers Workers { get; } = new(inline) { Memory = memory, IsNamed = isNamed };

    internal OptimisticWriters Writers { get; } = new(time);

    /// <summary>Whether a client's <see cref="CommitReference"/> will probably arrive at this node.</summary>
    internal bool OffersReferences => WriteLock is { IsLeader: true } && LockLimit?.Invoke() > TimeSpan.Zero;

    /// <summary>Whether a transaction is open, waits to begin, or is being committed.</summary>
    internal bool HasOpen => Any(static _ => true);

    /// <summary>Whether a transaction waits for the write lock.</summary>
    internal bool HasWaiters => Any(static each => each.WriteLock is { State: WriteLockState.Waiting });

    /// <summary>Generates an unguessable id.</summary>
    internal ulong NewId() => NextRandom();

    /// <summary>Returns the transaction statistics.</summary>
    /// <param name="savedBytes">The size of the old pages that forks or queries retain.</param>
    internal TransactionCounts Count(long savedBytes)
    {
        Dictionary<string, long> conflicts = Conflicts.CountByTable();
        lock (_gate)
        {
            return new TransactionCounts(
                _open.Count,
                _open.Count == 0 ? TimeSpan.Zero : _open.Values.Max(static transaction => transaction.Age),
                _open.Count == 0 ? 0 : savedBytes,
                _committed,
                conflicts.Values.Sum(),
                _expired,
                conflicts
            );
        }
    }

    /// <summary>
    /// Begins a transaction on the latest commit, after waiting for the write lock if the transaction takes it.
    /// </summary>
    /// <param name="options">The transaction's options.</param>
    /// <param name="cancellationToken">Cancels the wait for the lock.</param>
    /// <exception cref="OverloadedException">The limit on open transactions has been reached.</exception>
    /// <exception cref="TransactionRefusedException">
    /// The wait timed out, or the database has not been converted yet.
    /// </exception>
    /// <exception cref="SqliteException">A fork could not be created.</exception>
    internal async ValueTask<OpenTransaction> BeginAsync(
        SqlTransactionOptions options,
        CancellationToken cancellationToken
    )
    {
        OpenTransaction transaction = Enter(options);
        ForkedSession? forked = null;
        try
        {
            ulong seed = NextRandom();
            if (transaction.WriteLock is { } writeLock)
            {
                await writeLock.AcquireAsync(
                    seed,
                    transaction.LockTimeout,
                    transaction.GrantTimeout,
                    cancellationToken
                );
                lock (_gate)
                {
                    RequireRoom_NeedsLock(options, isQueued: false, isGranted: true);
                    transaction.IsQueued = false;
                    budgets.Transactions.Release(transaction.Id);
                }
            }

            transaction.Account = AccountOf(options);
            StatementRights? rights = options.User is { } user
                ? new BytecodePermissionCheck(transaction.Account, user, isQuery: false)
                : null;
            bool needsFork = transaction.WriteLock is not { RunsAlone: true };
            TransactionHead head = await writer.RunShortAsync(
                self => self.CreateHead(transaction, seed, needsFork ? self.Fork(ref forked) : database()),
                this
            );
            transaction.Begin(forked, head, rights);
            return transaction;
        }
        catch
        {
            transaction.Settle(failure: null);
            forked?.Dispose();
            throw;
        }
        finally
        {
            transaction.Admit();
        }
    }

    /// <summary>Begins a transaction whose wait for the write lock can't be canceled.</summary>
    internal ValueTask<OpenTransaction> BeginAsync(SqlTransactionOptions options) =>
        BeginAsync(options, CancellationToken.None);

    /// <summary>Returns whether a transaction with these options would begin by waiting for the write lock.</summary>
    internal bool Locks(SqlTransactionOptions options) => options.TakesWriteLock && MayLock(options);

    /// <summary>Returns whether a transaction with these options would write only under the write lock.</summary>
    internal bool MayLock(SqlTransactionOptions options) =>
        options.UsesWriteLock
        && WriteLock is not null
        && LockLimit?.Invoke() > TimeSpan.Zero
        && (options.User is null || AccountOf(options)?.Rights.MaySomewhere(TableAccess.Write) == true);

    /// <summary>Forks the latest commit for a transaction that has begun. No call has run on the new fork.</summary>
    /// <exception cref="SqliteException">A fork could not be created.</exception>
    internal async ValueTask<ForkedSession> ForkAsync(TransactionHead head, StatementRights? rights)
    {
        ForkedSession? forked = null;
        long schema = await writer.RunShortAsync(self => self.Fork(ref forked).SchemaNumber, this);
        forked!.Begin(head with { SchemaNumber = schema }, rights);
        return forked;
    }

    /// <summary>Creates the chunk queue for a call's result.</summary>
    internal ResultChunks NewChunks() => new(newScratch, time, waits: false);

    /// <summary>Returns the randomized backoff before retrying a transaction that had a conflict.</summary>
    /// <param name="attempts">The number of attempts so far.</param>
    internal TimeSpan PauseAfter(int attempts)
    {
        int most = 10 << Math.Min(attempts, 7);
        return TimeSpan.FromMilliseconds((most / 2) + (int)(NextRandom() % (uint)(most / 2)));
    }

    /// <summary>Whether the transaction's account has the same permissions as when the transaction began.</summary>
    internal bool HasSameRights(OpenTransaction transaction) =>
        AccountOf(transaction.Options) is var account
        && (
            ReferenceEquals(account, transaction.Account)
            || account?.Rights.ToString() == transaction.Account?.Rights.ToString()
        );

    /// <summary>Reserves memory for a transaction's recorded calls.</summary>
    /// <param name="bytes">The total size of the calls so far.</param>
    /// <param name="reserved">The size already reserved, which this method updates.</param>
    /// <param name="asker">The transaction's principal.</param>
    /// <returns>The reason the calls cannot be kept; null if they can.</returns>
    internal SqlFailure? ReserveCallMemory(long bytes, ref long reserved, (string User, string Address)? asker)
    {
        string? reason = _memory.Add(bytes - reserved, asker);
        bool hasGrown = bytes / HeapLimit.SmallBytesMax > reserved / HeapLimit.SmallBytesMax;
        reserved = bytes;

        // The commit needs another copy of the calls.
        return bytes > CallBytesMax ? new SqlFailure(SqlFailure.OfRequest, ResultCode.TooBig, TooLarge)
            : reason is not null ? new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, reason)
            : hasGrown && HeapLimit.OfProcess?.HasRoomFor(bytes) == false ? MemoryErrors.Transaction
            : null;
    }

    /// <summary>Releases a transaction's memory reservation.</summary>
    internal void Forget(ref long reserved, (string User, string Address)? asker)
    {
        _memory.Add(-reserved, asker);
        reserved = 0;
    }

    /// <summary>Finds a transaction that is open on this node or being committed.</summary>
    internal OpenTransaction? Find(ulong id)
    {
        lock (_gate)
        {
            return _open.GetValueOrDefault(id);
        }
    }

    /// <summary>Takes back the fork of a finished transaction for reuse.</summary>
    internal async ValueTask TakeBackAsync(ForkedSession forked)
    {
        if (forked.IsActive)
        {
            await Workers.RunAsync(forked.RollBack);
        }

        // An idle fork reads nothing, so the writer can stop retaining old pages for it.
        forked.Suspend();
        bool isKept;
        lock (_gate)
        {
            isKept =
                forked.CanRenew
                && _idle.Count < OpenMax
                && !_ended.IsCancellationRequested
                && _sharedIdle?.TryKeep(isFirst: _idle.Count == 0) != false;
            if (isKept)
            {
                forked.IdleSince = time.GetTimestamp();
                _idle.Add(forked);
            }
        }

        if (!isKept)
        {
            forked.Dispose();
        }
    }

    /// <returns>False if the transaction had already been removed.</returns>
    internal bool Remove(OpenTransaction transaction)
    {
        lock (_gate)
        {
            budgets.Transactions.Release(transaction.Id);
            return _open.Remove(transaction.Id);
        }
    }

    /// <summary>
    /// Records the clock offset when entries are applied. Runs on the writer, serialized with the start of
    /// transactions.
    /// </summary>
    internal void RecordClock() => _clockOffset = MeasureClockOffset();

    /// <summary>Counts a commit.</summary>
    internal void RecordCommit() => Interlocked.Increment(ref _committed);

    /// <summary>Rolls back all open transactions.</summary>
    public async ValueTask DisposeAsync()
    {
        Stop();
        if (!Workers.IsInline)
        {
            // Don't wait in a simulation, where the simulated process may already be dead and the sweep would never
            // finish.
            await _sweeping;
        }

        OpenTransaction[] open;
        ForkedSession[] idle;
        lock (_gate)
        {
            (open, idle) = ([.. _open.Values], [.. _idle]);
            _sharedIdle?.Release(_idle.Count);
            _idle.Clear();
        }

        foreach (OpenTransaction transaction in open)
        {
            budgets.Transactions.Release(transaction.Id);
            Task ending = transaction.EndAsync(OpenTransaction.Gone(": the node has stopped")).AsTask();
            if (Workers.IsInline && !ending.IsCompleted)
            {
                // The transaction waits for the write lock or a commit, and a dead simulated process never resumes it.
                transaction.Runner.TakeFork()?.Dispose();
                continue;
            }

            await ending;
        }

        Array.ForEach(idle, static forked => forked.Dispose());
        Workers.Dispose();
        _ended.Dispose();
    }

    private bool Any(Func<OpenTransaction, bool> predicate)
    {
        lock (_gate)
        {
            return _open.Values.Any(predicate);
        }
    }

    // Cancels synchronously, so that waiters continue on this thread.
    private void Stop() => _ended.Cancel();

    private OpenTransaction Enter(SqlTransactionOptions options)
    {
        // A fork consists of small allocations, which are never refused, and each database may always open some.
        if (isNamed && HeapLimit.OfProcess?.HasRoomFor(ForkBytes, RequestStage.Arriving) == false)
        {
            throw new OverloadedException(
                "a new transaction needs more memory than is available on this node; retry, or raise --memory",
                SweepPause
            );
        }

        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_ended.IsCancellationRequested, this);
            TimeSpan limit = MayLock(options) ? LockLimit!() : default;
            bool isQueued = limit > TimeSpan.Zero && options.TakesWriteLock;
            RequireRoom_NeedsLock(options, isQueued);
            ulong id = NextRandom();
            budgets.Transactions.Take(id, isQueued, isQueued ? QueuedMax : OpenMax, _open.Count);
            TransactionLock? writeLock =
                limit > TimeSpan.Zero
                    ? new TransactionLock(WriteLock!, limit, options.IsServed, time) { IsRequested = isQueued }
                    : null;
            var transaction = new OpenTransaction(this, id, options, writeLock, time) { IsQueued = isQueued };
            _open.Add(transaction.Id, transaction);
            transaction.Track();
            if (!_isSweeping)
            {
                _isSweeping = true;
                _sweeping = SweepAsync();
            }

            return transaction;
        }
    }

    private void RequireRoom_NeedsLock(SqlTransactionOptions options, bool isQueued, bool isGranted = false)
    {
        (int limit, int share) = isQueued ? (QueuedMax, QueuedMax / 4 * 3) : (OpenMax, OpenMax / 2);
        if (_open.Count < share)
        {
            return;
        }

        // Earlier holders whose commits are in flight have no fork, and must not use up the reserve.
        int reserve = isGranted ? GrantedReserve : 0;
        OpenTransaction[] all =
        [
            .. _open.Values.Where(other => other.IsQueued == isQueued && (!isGranted || other.IsOpen)),
        ];
        if (
            all.Length >= limit + reserve
            || (options.Asker is { } asker && all.Count(other => other.Options.Asker == asker) >= share + reserve)
        )
        {
            throw new OverloadedException(
                isQueued
                    ? $"too many transactions on this node wait for the write lock ({all.Length}, limit {limit}). "
                        + $"One user at one address may queue at most {share}; retry, or use fewer connections"
                    : $"too many open transactions on this node ({all.Length} open, limit {limit}). "
                        + "One user at one address may use at most half of the limit",
                SweepPause
            );
        }
    }

    private Account? AccountOf(SqlTransactionOptions options) =>
        options.User is { } user ? BackupAccounts.ForTransaction(accounts.Current, user) : null;

    // Runs as a job of the writer, on any thread.
    private TransactionSource Fork(ref ForkedSession? forked)
    {
        TransactionSource open = database();
        lock (_gate)
        {
            forked = _idle.Count > 0 ? _idle[^1] : null;
            if (forked is not null)
            {
                _idle.RemoveAt(_idle.Count - 1);
                _sharedIdle?.Release();
            }
        }

        if ((forked?.Limits is { } limits && limits.Setting != TimeLimit()) || forked?.TryRenew(open) != true)
        {
            forked?.Dispose();
            forked = null;
            forked = new ForkedSession(open.TakeFork());
        }

        forked.Applied = open.Applied;
        return open;
    }

    // Runs as a job of the writer, on any thread.
    private TransactionHead CreateHead(OpenTransaction transaction, ulong seed, TransactionSource open)
    {
        // This node's clock may lag the log's time, so use the later of the two. But if the clock was adjusted since
        // the last apply, the log's time may be too far ahead, so use the clock.
        DateTimeOffset now = time.GetUtcNow();
        bool wasSet = _clockOffset is { } distance && (MeasureClockOffset() - distance).Duration() > ClockSetMin;
        now = now > open.LastTime || wasSet ? now : open.LastTime;
        SqlTransactionOptions options = transaction.Options;
        long steps = WriteAllowance.Encode(options.StepBudget, options.TimeLimit);
        return new TransactionHead(now, seed, steps, options.ForeignKeysOff)
        {
            User = options.IsCommittedElsewhere ? null : options.User,
            TimeLimit = TimeLimit() > TimeSpan.Zero ? options.TimeLimit : TimeSpan.Zero,
            Ids = open.Ids.Open(seed, isHolder: !transaction.IsOptimistic && !options.IsSingleRequest, open.Applied),
            SchemaNumber = open.SchemaNumber,
            Uuids = new UuidSeed(),
        };
    }

    private TimeSpan MeasureClockOffset() => time.GetUtcNow() - DateTimeOffset.UnixEpoch - time.GetElapsedTime(0);

    // A simulation must be deterministic. The simulated clock has a different origin after each restart, so ids are not
    // reused.
    private ulong NextRandom() =>
        Workers.IsInline
            ? _lastRandom = new EntryRandom(_lastRandom ^ unchecked((ulong)time.GetTimestamp())).Next()
            : NextSecure();

#pragma warning disable RS0030 // The id grants access to a transaction and must be unguessable.
    private static ulong NextSecure() =>
        BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
#pragma warning restore RS0030

    private async Task SweepAsync()
    {
        while (true)
        {
            try
            {
                await Task.Delay(SweepPause, time, _ended.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            OpenTransaction[] open;
            ForkedSession[] idle;
            bool isOver;
            lock (_gate)
            {
                open = [.. _open.Values];
                int spare = _idle.Count - IdleMax;
                idle =
                [
                    .. _idle.Where(
                        (forked, at) =>
                            forked.IsLost
                            || time.GetElapsedTime(forked.IdleSince) >= (at < spare ? SweepPause : IdleLifetime)
                    ),
                ];
                _idle.RemoveAll(idle.Contains);
                _sharedIdle?.Release(idle.Length);
                isOver = open.Length == 0 && _idle.Count == 0;
                _isSweeping = !isOver;
            }

            Array.ForEach(idle, static forked => forked.Dispose());
            if (isOver)
            {
                return;
            }

            Array.ForEach(open, EndIfOver);
        }
    }

    private void EndIfOver(OpenTransaction transaction)
    {
        if (transaction.IdleFor >= ResultLifetime)
        {
            transaction.Repeated.DropLargeResult();
        }

        if (transaction.IsEnding)
        {
            return;
        }

        if (transaction.Runner.IsLost)
        {
            End(transaction, OpenTransaction.Gone());
        }
        else if (transaction.WhyExpired is { } reason)
        {
            _expired += transaction.IsOpen ? 1 : 0;
            End(
                transaction,
                new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, $"the transaction was rolled back: {reason}")
            );
        }
    }

    // Ending a transaction waits for the running call. Don't await that here, so that other expired transactions are
    // not delayed.
    internal static void End(OpenTransaction transaction, SqlFailure reason)
    {
        transaction.IsEnding = true;
        _ = EndAsync();

        async Task EndAsync()
        {
            CallerContext.Leave();
            await transaction.EndAsync(reason);

            // A transaction that is being committed elsewhere is already closed, and the client may never report the
            // outcome.
            transaction.Settle(failure: null);
        }
    }
}
