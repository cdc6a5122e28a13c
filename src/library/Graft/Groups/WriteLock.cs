using Graft.Consensus;

namespace Graft;

/// <summary>
/// The leader's write lock, through which every write enters the <see cref="WriteQueue"/>
/// (docs/internals/write-lock.md).
/// </summary>
/// <remarks>
/// The lock only orders work. Every commit is still validated, so a lost lock costs at most a conflict, and the lock
/// needs no log entries, recovery or fencing. Members run in the group's turns unless they are marked thread-safe.
/// </remarks>
internal sealed class WriteLock
{
    // More holders than can yield in a row during a pause that the full limit allows.
    private const int StalledMax = 8;

    /// <summary>A follower repeats each of its requests at least this often.</summary>
    internal static readonly TimeSpan RepeatInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan SilenceMin = 3 * RepeatInterval;

    /// <summary>A follower renews a grant this often, unless the holder has stalled.</summary>
    internal static readonly TimeSpan RenewInterval = RepeatInterval / 4;

    // The silence after which a follower whose connection has closed no longer delays other writers.
    private static readonly TimeSpan DisconnectedSilence = 3 * RenewInterval;

    // Limits the turns for a holder that has almost no time left, but has not reported that yet.
    private static readonly TimeSpan Resolution = TimeSpan.FromMilliseconds(10);

    private readonly WritePath _path;
    private readonly ILockingStateMachine? _machine;
    private readonly WriteQueue _queue;
    private readonly WriteQueue _held;
    private readonly QueueDeadlines _deadlines;
    private readonly WriteBarrier _barrier;
    private readonly List<LockRequest> _waiters = [];
    private readonly RowContention _contention = new();

    // The tokens of the last holders that yielded. A frozen application usually has several connections in the queue,
    // so later holders get less time, until a client turns out to be running.
    private readonly List<ulong> _stalled = [];
    private volatile LockRequest? _holder;

    // The next holder, until the executor has finished the earlier writes. Later writes already wait for it.
    private LockRequest? _next;

    // No waiter's busy timeout ends before this time.
    private Instant _busyAt = Instant.Never;

    // How long the holder has kept others waiting, and when that was last measured.
    private TimeSpan _charged;
    private (Instant At, bool IsCharging) _measured;

    // The number of planned leadership transfers in progress, during which the lock isn't granted.
    private int _pauses;

    // Whether the last holder's commit may still be in flight, which the barrier then tracks.
    private bool _isCommitting;

    private long _grants;
    private long _yields;

    internal WriteLock(WritePath path, WriteQueue queue, InFlightNumbers numbers)
    {
        (_path, _machine, _queue) = (path, path.Applier.Executing as ILockingStateMachine, queue);
        _held = new WriteQueue(numbers);
        _deadlines = new(path.Settings.Group, path.Core, path.Random, path.Applier, path.Intake, _held, numbers)
        {
            Awaited = "a transaction that holds the write lock",
        };
        _barrier = new WriteBarrier(path.Core, path.Apply, path.Appended, queue);
    }

    /// <summary>Whether a transaction holds or awaits the lock, so that delaying a write delays everyone.</summary>
    internal bool IsInUse => Current is not null || _waiters.Count > 0;

    /// <summary>Whether more commits are about to follow, and no statement or read waits for earlier ones.</summary>
    internal bool ExpectsCommits =>
        IsInUse
            ? _waiters.Count > 1
                && _pauses == 0
                && !_contention.IsHigh
                && Current is null or { Peer: null, IsUrgent: false }
                && !_path.Core.HasReadsAwaitingFloor
            : _machine is { ExpectsCommits: true };

    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>The current state. Thread-safe, but the values may be from different turns.</summary>
    internal WriteLockStatus Status
    {
        get
        {
            LockRequest? holder = _holder;
            NodeId? node = holder is null ? null : holder.Peer ?? _path.Core.Id;
            TimeSpan heldFor = holder is null ? default : _path.Services.Clock.Now - holder.GrantedAt;
            return new WriteLockStatus(
                node,
                heldFor,
                _waiters.Count + (_next is null ? 0 : 1),
                _held.Count,
                _grants,
                _yields
            )
            {
                Holder = holder,
            };
        }
    }

    /// <summary>Null unless the state machine has transactions.</summary>
    internal TransactionDrain? Drain => _machine?.Drain;

    private LockRequest? Current => _holder ?? _next;

    /// <summary>
    /// Runs a leadership transfer between two holders, because a holder that loses the lock may have a conflict.
    /// Thread-safe.
    /// </summary>
    /// <param name="limit">The longest wait for the holder, which the drain time also limits.</param>
    /// <param name="transfer">Runs the transfer, given the time that was spent waiting.</param>
    /// <exception cref="RejectedException">The group has stopped.</exception>
    internal async Task<T> PauseForAsync<T>(TimeSpan limit, Func<TimeSpan, Task<T>> transfer)
    {
        NodeClock clock = _path.Services.Clock;
        Instant began = clock.Now;
        Instant deadline = began + (limit < Drain!.Timeout ? limit : Drain.Timeout);
        _path.Inbox.Post(_ => _pauses++);
        try
        {
            while (await _path.Inbox.InvokeAsync<bool>((done, now) => done.SetResult(now < deadline && MustWait())))
            {
                await Task.Delay(Resolution, clock.Time, CancellationToken.None);
            }

            return await transfer(clock.Now - began);
        }
        finally
        {
            _path.Inbox.Post(_ => _pauses--);
        }

        // A stopping node has already waited for its own transactions.
        bool MustWait() =>
            _path.Core.Successor is not null
            && (
                Current is { } holder ? holder.Peer is not null || !Drain!.Begun.IsCancellationRequested : _isCommitting
            );
    }

    /// <inheritdoc cref="ILockingStateMachine.Expand"/>
    internal ValueTask<ExpandedCommit>? Expand(ReadOnlyMemory<byte> command) => _machine?.Expand(command);

    /// <inheritdoc cref="ILockingStateMachine.Hold"/>
    internal HeldCommand? HoldCommand(ReadOnlyMemory<byte> command) => _machine?.Hold(command);

    /// <summary>Returns whether a command is the holder's commit. Thread-safe.</summary>
    internal bool IsHolders(ReadOnlyMemory<byte> command) => _holder?.Owns(_machine!.LockUseOf(command)) == true;

    /// <summary>Queues a request of this node, which is lost unless this node is the leader. Thread-safe.</summary>
    internal void Request(LockRequest request) =>
        _path.Inbox.PostRoutine(_ => Enqueue(request), () => request.TryEnd(WriteLockState.Lost));

    /// <summary>Grants the lock to a request of this node, if it is free. No write may be in flight.</summary>
    internal bool TryGrantIfFree(LockRequest request, ExecutorRunner? runner, Instant now)
    {
        if (IsInUse || _pauses > 0)
        {
            return false;
        }

        Enqueue(request);
        Advance(isRunning: true, runner, now);
        Invariant.Check(_holder == request);
        return true;
    }

    /// <summary>Finds a follower's request, and records that the follower is alive. Thread-safe.</summary>
    /// <param name="received">The request as it was received.</param>
    /// <param name="asked">The follower's state, which asks to queue, renew or release the request.</param>
    /// <exception cref="RejectedException">The group has stopped.</exception>
    internal Task<LockRequest?> FindAsync(LockRequest received, WriteLockState asked) =>
        _path.Inbox.InvokeAsync<LockRequest?>(
            (done, now) =>
            {
                LockRequest? known = Current is { } holder && IsSame(holder) ? holder : _waiters.Find(IsSame);
                if (known is null && asked == WriteLockState.Waiting)
                {
                    Enqueue(known = received);
                }
                else if (known is not null && asked > WriteLockState.Held)
                {
                    // Release within this turn, so that the follower's next request doesn't find the lock busy.
                    known.TryEnd(WriteLockState.Released);
                    _waiters.Remove(known);
                }

                known?.HeardAt = now;
                known?.Idle = received.Idle;
                known?.Disconnected = received.Disconnected;
                done.SetResult(known);

                bool IsSame(LockRequest other) => other.Token == received.Token && other.Peer == received.Peer;
            }
        );

    /// <summary>Releases the lock or leaves the queue. Thread-safe.</summary>
    internal void Release(LockRequest request)
    {
        if (request.TryEnd(WriteLockState.Released))
        {
            _path.Inbox.PostRoutine(_ => _waiters.Remove(request));
        }
    }

    /// <summary>Stops delaying the writes that were admitted before the grant. Thread-safe.</summary>
    internal void Hurry(LockRequest holder) => _path.Inbox.PostRoutine(_ => holder.IsUrgent = true);

    /// <summary>Adds a write to the leader's queue, or holds the write until the holder has finished.</summary>
    internal void Admit(QueuedWrite queued, Instant now)
    {
        // A fence must not overtake its write.
        PendingWrite write = queued.Write;
        if (_stalled.Count > 0 && write.Form == WriteForm.Command)
        {
            RestoreLimitIfStalled(_machine!.LockUseOf(write.Command).Token);
        }

        if (Current is not { } holder || write.Form is not (WriteForm.Command or WriteForm.Fence))
        {
            _queue.Add(queued);
            return;
        }

        LockUse use = write.Form == WriteForm.Command ? _machine!.LockUseOf(write.Command) : default;
        bool isHolders = holder.Owns(use);
        if (!isHolders && !use.Bypasses)
        {
            Hold(queued);
            return;
        }

        _queue.Add(queued);
        if (isHolders && use.Bypasses)
        {
            // A holder that sends parts hasn't stalled, and the time that they take to replicate doesn't count.
            (_charged, _measured) = (default, (now, false));
            holder.Upload = use.Upload;
            _barrier.Set();
        }
        else if (isHolders)
        {
            _stalled.Clear();
            _isCommitting = true;
            _barrier.Set();
            Pass(WriteLockState.Released, now);
        }
    }

    /// <summary>Takes the lock from a holder that has ended or stalled. Call before dispatching.</summary>
    internal void Revoke(Instant now)
    {
        if (Current is not { } holder)
        {
            return;
        }

        _charged += _measured.IsCharging ? now - _measured.At : default;
        _measured = (now, false);
        if (holder.State > WriteLockState.Held || now >= SilentAt(holder))
        {
            if (_holder is { State: WriteLockState.Released })
            {
                _stalled.Clear();
            }

            Pass(WriteLockState.Lost, now);
        }
        else if (TimeLeft(holder) <= TimeSpan.Zero)
        {
            _yields++;
            _stalled.Add(holder.Token);
            _stalled.RemoveRange(0, Math.Max(0, _stalled.Count - StalledMax));
            Pass(WriteLockState.Yielded, now);
        }
    }

    /// <summary>Grants a free lock, and reports the queue's progress to the holder. Call after appending.</summary>
    /// <param name="isRunning">False while the pipeline drains.</param>
    /// <param name="runner">The open executor's runner, if any.</param>
    /// <param name="now">The current time.</param>
    internal void Advance(bool isRunning, ExecutorRunner? runner, Instant now)
    {
        if ((Current ?? (_next = TakeWaiter(now))) is not { } holder)
        {
            _isCommitting = _isCommitting && _barrier.IsPending && _barrier.TryPass(isRunning) is null;
            NextDeadline = Instant.Never;
            _stalled.Clear();
            return;
        }

        if (_barrier.TryPass(isRunning) is { } index)
        {
            holder.SetApplied(index);
        }

        // Reads wait for the writes in flight from the grant on, so only their replication may remain.
        bool areExecuted = holder.Peer is null && isRunning && _barrier.IsDispatched && runner is { IsCaughtUp: true };
        if (_holder is not null || areExecuted || !_barrier.IsPending)
        {
            SetReadFloor(holder.Applied.IsCompleted ? default : _barrier.Index ?? RaftCore.UnknownFloor);
            if (_holder is null)
            {
                holder.Executor = runner?.Executor;
                holder.LeaderClock = (_path.Deferral.TimeForEntries(now), _path.Services.Clock.Now);
                holder.Grant(_path.Core.Term, now);
                (_holder, _next) = (holder, null);
                _grants++;
            }
        }

        RefuseBusyWaiters(now);
        _measured.IsCharging =
            !_barrier.IsPending && (_waiters.Count > 0 || _held.HasWaitingClient(_path.Applier.Executing!));
        holder.HasWaiters = _measured.IsCharging;
        TimeSpan left = TimeLeft(holder);

        // A follower's connection closes without causing a turn.
        left = holder.Peer is not null && left > RenewInterval ? RenewInterval : left;
        Instant yieldsAt = _measured.IsCharging ? now + (left > Resolution ? left : Resolution) : Instant.Never;
        NextDeadline = Instant.Earlier(Instant.Earlier(yieldsAt, SilentAt(holder)), _busyAt);
    }

    /// <summary>Ends the held writes whose deadline has passed.</summary>
    /// <returns>The next deadline.</returns>
    internal Instant Expire(Instant now, bool isDraining) => _deadlines.Expire(now, isDraining);

    /// <summary>Ends all requests, because this node doesn't act as the leader.</summary>
    /// <returns>The held writes, in order.</returns>
    internal PendingWrite[] Clear()
    {
        if (!Planted.LockOutlivesTerm)
        {
            _holder?.TryEnd(WriteLockState.Lost);
            _holder = null;
        }

        _next?.TryEnd(WriteLockState.Lost);
        (_next, _isCommitting) = (null, false);
        _stalled.Clear();
        SetReadFloor(default);
        _waiters.ForEach(static waiter => waiter.TryEnd(WriteLockState.Lost));
        _waiters.Clear();
        NextDeadline = Instant.Never;
        return _held.Count == 0 ? [] : _held.TakeAll();
    }

    private static Instant SilentAt(LockRequest request)
    {
        bool isAwaited = request.HasWaiters || request.State == WriteLockState.Waiting;
        return request.Peer is null ? Instant.Never
            : isAwaited && request.Disconnected.IsCancellationRequested ? request.HeardAt + DisconnectedSilence
            : request.HeardAt + (request.Limit > SilenceMin ? request.Limit : SilenceMin);
    }

    // A holder yields once it has both been idle and kept others waiting for its limit.
    private TimeSpan TimeLeft(LockRequest holder) =>
        (_stalled.Count > 0 ? LockRequest.Shorten(holder.Limit) : holder.Limit)
        - new TimeSpan(Math.Min(_charged.Ticks, holder.Idle().Ticks));

    private void Enqueue(LockRequest request)
    {
        RestoreLimitIfStalled(request.Token);
        _waiters.Add(request);
        _busyAt = Instant.Earlier(_busyAt, request.BusyAt);
    }

    // Call only while the lock is taken: as with sqlite3_busy_timeout, the timeout doesn't apply to a free lock.
    private void RefuseBusyWaiters(Instant now)
    {
        if (now < _busyAt)
        {
            return;
        }

        _busyAt = Instant.Never;
        foreach (LockRequest waiter in _waiters)
        {
            if (now >= waiter.BusyAt)
            {
                waiter.TryEnd(WriteLockState.Busy);
            }
            else
            {
                _busyAt = Instant.Earlier(_busyAt, waiter.BusyAt);
            }
        }

        _waiters.RemoveAll(static waiter => waiter.State == WriteLockState.Busy);
    }

    // A holder that yielded and now continues was only slow.
    private void RestoreLimitIfStalled(ulong token)
    {
        if (_stalled.Contains(token))
        {
            _stalled.Clear();
        }
    }

    private LockRequest? TakeWaiter(Instant now)
    {
        while (_pauses == 0 && _waiters is [var next, ..])
        {
            _waiters.RemoveAt(0);
            if (next.State == WriteLockState.Waiting && now < SilentAt(next))
            {
                (_charged, _measured) = (default, (now, false));
                _barrier.Set();
                return next;
            }

            next.TryEnd(WriteLockState.Lost);
        }

        return null;
    }

    // Held writes must leave room in the intake for the holder's commit.
    private void Hold(QueuedWrite queued)
    {
        GroupSettings settings = _path.Settings;
        long reserved = Math.Min(settings.CommandBytesMax + 1, settings.QueuedBytesMax / 2);
        if (_held.Count == 0 || _path.Intake.QueuedBytes <= settings.QueuedBytesMax - reserved)
        {
            _held.Add(queued);
            return;
        }

        _path.Intake.ReportOverload();
        _path.Intake.Refuse(
            queued.Write,
            new OverloadedException(
                $"Too many writes to {settings.Group} are waiting for a transaction that holds the write lock.",
                WriteIntake.RetryAfter
            )
        );
    }

    // Frees the lock. The held writes get new timestamps, and precede the next holder.
    private void Pass(WriteLockState state, Instant now)
    {
        Current!.TryEnd(state);
        _contention.Record(Current.IsUrgent);
        (_holder, _next) = (null, null);
        SetReadFloor(default);
        if (_held.Count == 0)
        {
            return;
        }

        (long wall, long session) = (_path.Deferral.TimeForEntries(now), _path.Apply.Sessions.NowLeading(now));
        foreach (PendingWrite write in _held.TakeAll())
        {
            _queue.Add(new QueuedWrite(write, wall, _path.Random.NextUInt64(), session));
        }
    }

    // A grant can reach its client before this turn ends, so the lease can't wait until then.
    private void SetReadFloor(LogIndex floor)
    {
        if (_path.Core.ReadFloor != floor)
        {
            _path.Core.ReadFloor = floor;
            _path.Apply.Lease.Publish(_path.Core);
        }
    }
}
