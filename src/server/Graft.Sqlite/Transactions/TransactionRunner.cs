using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Decides where the steps of an <see cref="OpenTransaction"/> run, and takes the write lock when they need it
/// (docs/internals/write-lock.md). Use for one step at a time, except for the members that are marked thread-safe.
/// </summary>
/// <remarks>
/// A holder on the leader runs on the executor. Every other transaction runs on its fork, and so does a holder that
/// the executor has dropped. A transaction moves by replaying its calls, which must return the same results. A holder
/// with no earlier write in flight has no fork until it needs one.
/// </remarks>
/// <param name="manager">The manager that owns the transaction.</param>
/// <param name="owner">The transaction.</param>
/// <param name="writeLock">The transaction's use of the lock; null for an optimistic transaction.</param>
internal sealed class TransactionRunner(TransactionManager manager, OpenTransaction owner, TransactionLock? writeLock)
{
    // A call may be fast only because of a write in flight, such as a new index. Waiting for that write is then cheaper
    // than the comparison, which therefore gets a multiple of the executor's steps, plus about 10 ms.
    private const int ComparisonFactor = 4;
    private const long ComparisonStepsMin = 1_000_000;

    // The calls whose results the client has received.
    private readonly List<TransactionCall> _calls = [];
    private readonly Lock _gate = new();
    private volatile ForkedSession? _forked;
    private volatile OverlayExecutor? _executor;
    private volatile HostedTransaction? _hosted;
    private ForkState _forkState;
    private StatementRights? _rights;

    // Why earlier results may have changed, if the lock was lost and taken again.
    private LockOutcome? _loss;

    private enum ForkState
    {
        /// <summary>The calls must be replayed before the fork is used.</summary>
        Stale,

        /// <summary>The fork has repeated each call of the executor, with the executor's rowids.</summary>
        Comparing,

        /// <summary>The transaction runs on the fork.</summary>
        Current,
    }

    /// <summary>The last step whose result was returned.</summary>
    internal TransactionStep Last { get; private set; } = new();

    /// <summary>The log index of the latest fork's snapshot.</summary>
    internal LogIndex Applied { get; private set; }

    /// <summary>Lists the transaction as activity.</summary>
    internal RunningTransaction Activity { get; } = new(manager, owner);

    /// <summary>Whether the transaction's fork is lost, and won't be replaced. Thread-safe.</summary>
    internal bool IsLost => _forked is { IsLost: true } && owner.WriteLock is not { State: <= WriteLockState.Held };

    /// <inheritdoc cref="WriteLimits.Allowed"/>
    internal TimeSpan TimeLimit => _hosted?.TimeLimit ?? _forked?.Limits?.Allowed ?? TimeSpan.Zero;

    private TransactionHead Head { get; set; }

    private IdShare Ids => (IdShare)Head.Ids!;

    private bool LacksLock => writeLock is { IsRequested: false } or { IsLost: true } && manager.MayLock(owner.Options);

    /// <summary>Begins on the executor if the grant includes one, and otherwise on the fork.</summary>
    internal void Begin(ForkedSession? forked, in TransactionHead head, StatementRights? rights)
    {
        forked?.Begin(head, rights);
        (_forked, Head, _rights, Applied) = (forked, head, rights, forked?.Applied ?? default);
        _executor = writeLock?.Request?.Executor as OverlayExecutor;
    }

    /// <summary>Sets the time limit, unless it is zero. Has no effect after the first call.</summary>
    internal void AllowTime(TimeSpan limit)
    {
        if (
            limit > TimeSpan.Zero
            && _calls.Count == 0
            && _forked is not { IsActive: true }
            && Head.StepBudget >= SqlRequest.StepBudgetMax
            && manager.TimeLimit() > TimeSpan.Zero
        )
        {
            Head = Head with { TimeLimit = limit < WriteAllowance.TimeMax ? limit : WriteAllowance.TimeMax };
            _forked?.Begin(Head, _rights);
        }
    }

    /// <summary>Runs a call.</summary>
    /// <exception cref="TransactionRefusedException">
    /// Only after <see cref="TransactionRefusedException.IsLockTimeout"/> can the transaction continue.
    /// </exception>
    internal async ValueTask<TransactionStep> CallAsync(
        byte[] call,
        ResultChunks? chunks,
        TimeSpan? earlyTime,
        CancellationToken cancellation
    )
    {
        await (writeLock?.ConfirmAsync() ?? Task.CompletedTask);
        TimeSpan waitedMax = (writeLock?.Waited ?? default) + owner.LockTimeout;
        if (earlyTime is { } early && writeLock is { IsRequested: false } && LacksLock)
        {
            await TryLockEarlyAsync(early, cancellation);
        }

        // Programs written for SQLite don't expect COMMIT to fail, and some ignore its error. So a writer without the
        // lock takes it now, and validates its earlier calls. Only running a statement shows whether it writes.
        (bool writes, bool mayLock) = (Last.HasWritten, true);
        bool mustLock = writes && LacksLock;
        while (true)
        {
            if (mustLock)
            {
                mayLock = false;
                await AcquireAsync(waitedMax - writeLock!.Waited, owner.GrantTimeout, cancellation);
            }

            TransactionStep? step = _executor is null
                ? await RunOnForkAsync(call, chunks)
                : await TryRunOnExecutorAsync(call, chunks);
            writes |= step is { HasWritten: true };
            if (writes)
            {
                writeLock?.Keep();
            }

            // Decide only once, because the setting can change, and only taking the lock undoes a discarded step.
            mustLock = writes && mayLock && LacksLock;
            if (step is not null && !mustLock)
            {
                return Accept(step);
            }
        }
    }

    /// <summary>Checks the commit, and creates its command.</summary>
    /// <exception cref="TransactionRefusedException">The transaction can't continue.</exception>
    internal async ValueTask<TransactionStep> PrepareAsync()
    {
        if (_executor is not null && await TryRunOnExecutorAsync(call: null, chunks: null) is { } step)
        {
            return Accept(step);
        }

        // The fork may lack writes that the executor had, so leave the checks to the commit's replay. But that replay
        // would report a known foreign key violation as a conflict, which a client would retry without success.
        return
            Last is { HasWritten: true, HasOpenForeignKeys: false }
            && _forkState != ForkState.Current
            && writeLock is { IsLost: true }
            ? Last with
            {
                Failure = null,
                Command = TransactionCodec.Encode(Head with { IsCheap = Last.IsCheap }, _calls),
            }
            : Accept(await RunOnForkAsync(call: null, chunks: null));
    }

    /// <summary>Returns the fork, and rolls back on the executor unless the commit will keep those changes.</summary>
    internal async ValueTask CloseAsync(bool isCommitting)
    {
        if (!isCommitting)
        {
            await LeaveExecutorAsync();
        }

        _calls.Clear();
        (_executor, _hosted, Last) = (null, null, new TransactionStep());
        await ReturnForkAsync();
    }

    /// <summary>Detaches the fork, which no call may be using.</summary>
    internal ForkedSession? TakeFork()
    {
        lock (_gate)
        {
            (ForkedSession? forked, _forked) = (_forked, null);
            return forked;
        }
    }

    /// <inheritdoc cref="ForkedSession.MarkBroken"/>
    internal void MarkBroken() => _forked?.MarkBroken();

    /// <summary>Makes the running statement fail. Thread-safe.</summary>
    /// <param name="abandons">Whether later statements fail too, which prevents reuse of the fork.</param>
    internal void Interrupt(bool abandons)
    {
        _executor?.Gate.Interrupt(_hosted);
        lock (_gate)
        {
            if (abandons)
            {
                _forked?.Abandon();
            }
            else
            {
                _forked?.Interrupt();
            }
        }
    }

    private TransactionStep Accept(TransactionStep step)
    {
        if (step.Recorded is { } call)
        {
            _calls.Add(call);
        }

        (Last, _loss) = (step with { Result = default, Command = null }, null);
        return step;
    }

    // Returns null if the transaction has left the executor, and the step must run again.
    private async ValueTask<TransactionStep?> TryRunOnExecutorAsync(byte[]? call, ResultChunks? chunks)
    {
        (OverlayExecutor executor, LockRequest grant) = (_executor!, writeLock!.Request!);
        HostedTransaction hosted = _hosted ??= new HostedTransaction(grant, Head, owner.Options.User, owner.Account);
        TransactionStep? step = null;
        TransactionStep? safe = null;
        if (hosted.HasLock)
        {
            await RunAsync(call, () =>
            {
                step = executor.TryRun(hosted, _calls, run =>
                {
                    TransactionStep done = TransactionStep.Run(run, call, chunks, owner.Now);
                    hosted.Commit =
                        done is { Command: not null, HasWritten: true } && run.EqualsReplay ? done.Command : null;
                    return done;
                });
                if (step is { Command: not null, HasWritten: true })
                {
                    // The command contains only results that the client already has.
                    safe = step;
                    _forked?.RollBack();
                }
                else if (
                    step is not null
                    && call is not null
                    && !grant.Applied.IsCompleted
                    && chunks is not { IsLarge: true }
                )
                {
                    safe = Planted.HolderReadsDirty ? step : CompareOnFork(call, step);
                }
            });
        }

        if (safe is not null)
        {
            return safe;
        }

        // A reset stops the executor before it applies other executions of the earlier writes. A transaction that only
        // reads continues on its fork if it loses the lock, so that fork must include those writes.
        _forkState = ForkState.Stale;
        if (
            step is not null
            && await writeLock.WaitForEarlierWritesAsync()
            && !executor.IsStopped
            && (step.HasWritten || await CatchUpAsync())
        )
        {
            return step;
        }

        await LeaveExecutorAsync();
        return null;
    }

    // The executor's state includes writes that can still be lost. A result may leave early only if the committed state
    // gives the same one. Like the values of a sequence, generated rowids don't count as data.
    private TransactionStep? CompareOnFork(byte[] call, TransactionStep step)
    {
        using var scope = MemoryScope.Enter(manager.Workers.Memory);
        ForkedSession forked = _forked!;
        try
        {
            forked.StopAfter(ComparisonStepsMin + (ComparisonFactor * Math.Min(step.StepsTaken, int.MaxValue)));
            if (_forkState != ForkState.Comparing && forked.Replay(_calls) is not null)
            {
                return null;
            }

            _forkState = ForkState.Comparing;
            Ids.Repeat(step.Inserted.Length > 0 ? step.Inserted : null);
            TransactionRun run = forked.Run();
            ReadOnlyMemory<byte> result = run.Call(call, pieces: null, step.Recorded?.Time);
            return run.IsOpen && run.Calls[^1].Digest == step.Recorded!.Digest ? step with { Result = result } : null;
        }
        catch (SqliteException)
        {
            forked.MarkBroken();
            return null;
        }
        finally
        {
            forked.StopAfter(steps: null);
            Ids.Repeat(null);
        }
    }

    private async ValueTask<TransactionStep> RunOnForkAsync(byte[]? call, ResultChunks? chunks)
    {
        if (writeLock is { IsReleased: true })
        {
            throw TransactionRefusedException.Of(TransactionRefusedException.Ended);
        }

        await CatchUpAsync();
        if (_forkState != ForkState.Current && _forked!.IsBroken && writeLock is { IsRequested: true })
        {
            await ForkAgainAsync();
        }

        ForkedSession forked = _forked!;
        TransactionStep? step = null;
        SqlFailure? conflict = null;
        await RunAsync(call, () =>
        {
            conflict = _forkState == ForkState.Current ? null : forked.Replay(_calls);
            _forkState = ForkState.Current;
            step = conflict is null ? TransactionStep.Run(forked.Run(), call, chunks, owner.Now) : null;
            if (step is null or { Command: not null })
            {
                forked.RollBack();
            }
        });
        return step ?? throw TransactionRefusedException.Of((_loss ?? owner.LockOutcome).Explain(conflict!));
    }

    private Task RunAsync(byte[]? call, Action work) => manager.Workers.RunAsync(() => Activity.Run(call, work));

    private async ValueTask TryLockEarlyAsync(TimeSpan limit, CancellationToken cancellation)
    {
        try
        {
            long ticks = Math.Min(limit.Ticks, owner.LockTimeout.Ticks / 2);
            long grantTicks = Math.Min(limit.Ticks, owner.GrantTimeout.Ticks);
            await AcquireAsync(new TimeSpan(ticks), new TimeSpan(grantTicks), cancellation);
            writeLock!.ReleaseUnlessKept(limit);
        }
        catch (TransactionRefusedException timeout) when (timeout.IsLockTimeout)
        {
            // The transaction may only read, so it continues on its snapshot.
        }
    }

    private async ValueTask AcquireAsync(TimeSpan waitMax, TimeSpan grantTimeout, CancellationToken cancellation)
    {
        // An early lock that was released before any write doesn't count.
        bool isFirst =
            !writeLock!.IsRequested
            || (writeLock is { State: WriteLockState.Released, WasDisconnected: false } && !Last.HasWritten);
        (_loss, _forkState) = (isFirst ? LockOutcome.NotRequested : owner.LockOutcome, ForkState.Stale);
        await LeaveExecutorAsync();
        try
        {
            await (owner.Options.RunLockWait?.Invoke(WaitAsync, cancellation) ?? WaitAsync(cancellation));
        }
        catch (TransactionRefusedException timeout) when (isFirst && timeout.IsLockTimeout)
        {
            // As in SQLite, the transaction stays open, and the statement can be repeated.
            writeLock.IsRequested = false;
            throw;
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            string message =
                $"the write lock could not be taken{(isFirst ? "" : " again")} in time; retry the transaction";
            throw TransactionRefusedException.Of(
                _loss.Value.Explain(new SqlFailure(SqlFailure.OfRequest, ResultCode.BusySnapshot, message))
            );
        }

        await (writeLock.RunsAlone ? ReturnForkAsync() : ForkAgainAsync());
        _executor = writeLock.Request!.Executor as OverlayExecutor;

        Task WaitAsync(CancellationToken token) => writeLock.AcquireAsync(Head.Seed, waitMax, grantTimeout, token);
    }

    private async ValueTask LeaveExecutorAsync()
    {
        if (_executor is { } executor && _hosted is { } hosted && executor.Hosts(hosted))
        {
            await manager.Workers.RunAsync(() => executor.RollBack(hosted));
        }

        (_executor, _hosted) = (null, null);
    }

    // Provides a fork with the writes that preceded the grant. Returns false if the lock was lost first, in which case
    // the fork has an earlier or a later state.
    private async ValueTask<bool> CatchUpAsync()
    {
        if (_forked is null)
        {
            await ForkAgainAsync();
            return writeLock!.State == WriteLockState.Held;
        }

        if (writeLock is not { IsBehind: true })
        {
            return true;
        }

        if (!await writeLock.CatchUpAsync())
        {
            return false;
        }

        await ForkAgainAsync();
        return true;
    }

    private ValueTask ReturnForkAsync() => TakeFork() is { } forked ? manager.TakeBackAsync(forked) : default;

    private async ValueTask ForkAgainAsync()
    {
        try
        {
            await ReturnForkAsync();
            ForkedSession forked = await manager.ForkAsync(Head, _rights);
            (_forked, _forkState, Head, Applied) = (forked, ForkState.Stale, forked.Settings.Head, forked.Applied);
        }
        catch (Exception exception) when (exception is TransactionRefusedException or InvalidOperationException)
        {
            throw TransactionRefusedException.Of(OpenTransaction.Gone($" ({exception.Message})"));
        }
    }
}
