using Graft.Consensus;

namespace Graft;

/// <summary>
/// Queues a group's inputs, from any thread, until the next turn (run) of the group's actor. Closed when the group
/// stops on this node.
/// </summary>
/// <param name="actor">The actor that is scheduled when an input arrives.</param>
/// <param name="view">The view that shows a batch as applied while its completion waits for a turn.</param>
internal sealed class GroupInbox(Actor actor, PublishedView view)
{
    private readonly Lock _gate = new();
    private GroupInputs _incoming = new();
    private GroupInputs _taken = new();
    private string? _closeReason;
    private int _awaitedWrites = int.MaxValue;
    private IdleInputs _idle;

    /// <summary>The reason that the group stopped, or null while the group is running.</summary>
    internal string? WhyClosed => Volatile.Read(ref _closeReason);

    /// <summary>Enqueues an input and returns null. If the group has stopped, returns the reason instead.</summary>
    internal string? TryAdd<T>(Func<GroupInputs, List<T>> kind, T input)
    {
        lock (_gate)
        {
            if (_closeReason is not null)
            {
                return _closeReason;
            }

            kind(_incoming).Add(input);
        }

        actor.Schedule();
        return null;
    }

    /// <summary>Takes ownership of a message and enqueues it.</summary>
    internal void Receive(ReceivedMessage received)
    {
        if (received.Message is { Kind: MessageKind.AppendEntriesReply, IsGranted: true, Last: var last })
        {
            // The frame may also hold other groups' entries, and counts against a limit that all groups share.
            received.ReleaseFrame();
            lock (_gate)
            {
                if (last > LogIndex.Zero && last <= _idle.AcknowledgedThrough)
                {
                    _incoming.Messages.Add(received);
                    return;
                }
            }
        }

        if (TryAdd(static inputs => inputs.Messages, received) is not null)
        {
            received.Release();
        }
    }

    /// <summary>Lets these inputs wait until the next turn begins. Call at the end of a turn.</summary>
    internal void Defer(IdleInputs idle)
    {
        if (idle != default)
        {
            lock (_gate)
            {
                _idle = idle;
            }
        }
    }

    /// <summary>
    /// Enqueues a write, and schedules a turn only as requested by <see cref="ScheduleAfterWrites"/>. The caller must
    /// schedule one unless a turn is due anyway.
    /// </summary>
    internal string? TryAddQuietly(PendingWrite write)
    {
        lock (_gate)
        {
            if (_closeReason is not null)
            {
                return _closeReason;
            }

            _incoming.Writes.Add(write);
            if (_incoming.Writes.Count != _awaitedWrites)
            {
                return null;
            }
        }

        actor.Schedule();
        return null;
    }

    /// <summary>Schedules a turn as soon as this many writes have arrived since the last turn began.</summary>
    internal void ScheduleAfterWrites(int count)
    {
        lock (_gate)
        {
            _awaitedWrites = count;
            if (_incoming.Writes.Count < count)
            {
                return;
            }
        }

        actor.Schedule();
    }

    /// <summary>Schedules a turn, which may be routine (<see cref="TurnPlanner"/>).</summary>
    internal void Schedule() => actor.Schedule();

    /// <summary>Schedules a full turn, because something outside the group has changed.</summary>
    internal void ScheduleFull() => Post(static _ => { });

    /// <inheritdoc cref="Actor.ScheduleInline"/>
    internal void ScheduleInline() => actor.ScheduleInline();

    /// <summary>Whether writes have arrived since the last turn began.</summary>
    internal bool HasWrites
    {
        get
        {
            lock (_gate)
            {
                return _incoming.Writes.Count > 0;
            }
        }
    }

    /// <summary>Enqueues the completion of an operation that the group started.</summary>
    internal void Report<T>(Func<GroupInputs, List<T>> kind, T input)
    {
        lock (_gate)
        {
            kind(_incoming).Add(input);
        }

        actor.Schedule();
    }

    /// <summary>
    /// Enqueues an applied batch. Unless the batch can wait or a turn is running, the calling thread runs the turn.
    /// </summary>
    internal void Report(ApplyWork applied)
    {
        lock (_gate)
        {
            _incoming.Applied.Add(applied);

            // A batch that was read from the log holds a slot that other groups may be waiting for.
            if (applied.Number == _idle.Batch && applied.Load is null)
            {
                view.CatchUp(applied.Reached.Applied.Index);
                return;
            }
        }

        actor.ScheduleInline();
    }

    /// <summary>
    /// Runs a request in the group's turn. The request completes the task then or later; if the group stops before that
    /// turn, the task fails.
    /// </summary>
    /// <exception cref="RejectedException">The group has stopped.</exception>
    internal Task<T> InvokeAsync<T>(Action<TaskCompletionSource<T>, Instant> request)
    {
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            ThrowIfClosed();
            _incoming.Requests.Add(
                (now => request(completion, now), exception => completion.TrySetException(exception))
            );
        }

        actor.Schedule();
        return completion.Task;
    }

    /// <summary>Posts a notification that may be dropped if the group has stopped.</summary>
    /// <param name="report">The action to run in the group's turn.</param>
    /// <param name="dropped">Run instead if the group has stopped by then.</param>
    internal void Post(Action<Instant> report, Action? dropped = null) => Post(report, dropped, isRoutine: false);

    /// <summary>Posts a notification that concerns only the write path, and so needs no full turn.</summary>
    internal void PostRoutine(Action<Instant> report, Action? dropped = null) => Post(report, dropped, isRoutine: true);

    private void Post(Action<Instant> report, Action? dropped, bool isRoutine)
    {
        bool isOpen;
        lock (_gate)
        {
            isOpen = _closeReason is null;
            if (isOpen)
            {
                _incoming.Requests.Add((report, dropped is null ? null : _ => dropped()));
                _incoming.RoutineRequests += isRoutine ? 1 : 0;
            }
        }

        if (isOpen)
        {
            actor.Schedule();
        }
        else
        {
            dropped?.Invoke();
        }
    }

    /// <exception cref="RejectedException">The group has stopped.</exception>
    internal void ThrowIfClosed()
    {
        if (WhyClosed is { } reason)
        {
            throw new RejectedException(RejectReason.Stopping, reason);
        }
    }

    /// <summary>Returns the inputs that arrived since the last turn. The turn owns them until the next call.</summary>
    internal GroupInputs Take()
    {
        lock (_gate)
        {
            (_incoming, _taken, _idle) = (_taken, _incoming, default);
        }

        return _taken;
    }

    /// <summary>Closes the inbox and rejects the pending requests.</summary>
    /// <returns>The pending writes and reads, which the caller must reject.</returns>
    internal GroupInputs Close(string reason)
    {
        GroupInputs pending;
        lock (_gate)
        {
            _closeReason = reason;
            (pending, _incoming, _idle) = (_incoming, new GroupInputs(), default);
        }

        // Also reject the request in progress. That request may be the one that failed, and may have a task that
        // nothing else tracks.
        _taken.Requests.RemoveRange(0, Math.Max(0, _taken.RequestsBegun - 1));
        _taken.Requests.AddRange(pending.Requests);
        _taken.Writes.AddRange(pending.Writes);
        _taken.Reads.AddRange(pending.Reads);
        pending.Messages.ForEach(static message => message.Release());
        foreach ((Action<Instant> _, Action<Exception>? refuse) in _taken.Requests)
        {
            refuse?.Invoke(new RejectedException(RejectReason.Stopping, reason));
        }

        _taken.Requests.Clear();
        return _taken;
    }
}
