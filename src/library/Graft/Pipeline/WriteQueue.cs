using Graft.Consensus;

namespace Graft;

/// <summary>The writes that a leader has admitted and not yet appended, in the order of admission.</summary>
/// <remarks>
/// The <em>dispatched</em> writes come first. Each of them is with the executor or needs no execution, and is appended
/// as soon as those before it are. The <em>waiting</em> writes follow.
/// </remarks>
internal sealed class WriteQueue(InFlightNumbers numbers)
{
    private readonly Queue<QueuedWrite> _dispatched = new();
    private readonly Queue<QueuedWrite> _waiting = new();

    internal int Count => _dispatched.Count + _waiting.Count;

    internal int DispatchedCount => _dispatched.Count;

    internal QueuedWrite? FirstDispatched => _dispatched.TryPeek(out QueuedWrite? first) ? first : null;

    internal QueuedWrite? FirstWaiting => _waiting.TryPeek(out QueuedWrite? first) ? first : null;

    /// <summary>The <see cref="QueuedWrite.Ordinal"/> of the last write that was added.</summary>
    internal long LastOrdinal { get; private set; }

    internal void Add(QueuedWrite queued)
    {
        queued.Ordinal = ++LastOrdinal;
        if (Planted.FenceOvertakes && queued.Write.Form == WriteForm.Fence)
        {
            numbers.Add(queued.Number);
            Prepend(_dispatched, [queued]);
            return;
        }

        _waiting.Enqueue(queued);
    }

    /// <summary>
    /// Returns whether a client is waiting behind the first unfinished execution. Retries, fences and keep-alives don't
    /// count, because that execution's own client sends them.
    /// </summary>
    internal bool HasWaiters(IExecutingStateMachine machine)
    {
        QueuedWrite? running = null;
        foreach (Queue<QueuedWrite> queue in (ReadOnlySpan<Queue<QueuedWrite>>)[_dispatched, _waiting])
        {
            foreach (QueuedWrite queued in queue)
            {
                PendingWrite write = queued.Write;
                if (running is null)
                {
                    running = queued.Job?.State is JobState.Queued or JobState.Running ? queued : null;
                }
                else if (
                    !write.IsEnded
                    && (queued.Number == default || queued.Number != running.Number)
                    && (
                        write.Form == WriteForm.Command
                            ? !machine.IsBackground(write.Command)
                            : write.Form == WriteForm.OpenSession
                    )
                )
                {
                    return true;
                }
            }

            if (running is null)
            {
                break;
            }
        }

        return false;
    }

    /// <summary>Returns whether any waiting write is something other than a background command.</summary>
    internal bool HasWaitingClient(IExecutingStateMachine machine)
    {
        foreach (QueuedWrite queued in _waiting)
        {
            if (queued.Write.Form != WriteForm.Command || !machine.IsBackground(queued.Write.Command))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Makes the first waiting write the last dispatched write.</summary>
    internal void Dispatch()
    {
        QueuedWrite queued = _waiting.Dequeue();
        numbers.Add(queued.Number);
        _dispatched.Enqueue(queued);
    }

    internal void RemoveFirstWaiting() => _waiting.Dequeue();

    internal void RemoveFirstDispatched() => numbers.Remove(_dispatched.Dequeue().Number);

    /// <summary>Makes all writes wait again, in their order, and forgets their executions.</summary>
    /// <param name="earlier">Writes that precede the queue's writes.</param>
    internal void Rewind(IEnumerable<QueuedWrite> earlier)
    {
        foreach (QueuedWrite queued in _dispatched)
        {
            numbers.Remove(queued.Number);
        }

        QueuedWrite[] rewound = [.. earlier, .. _dispatched];
        _dispatched.Clear();
        foreach (QueuedWrite queued in rewound)
        {
            queued.Job?.TryWithdraw();
            (queued.Job, queued.IsFenced) = (null, false);
        }

        Prepend(_waiting, rewound);
    }

    private static void Prepend(Queue<QueuedWrite> queue, QueuedWrite[] first)
    {
        if (first.Length == 0)
        {
            return;
        }

        QueuedWrite[] all = [.. first, .. queue];
        queue.Clear();
        Array.ForEach(all, queue.Enqueue);
    }

    /// <summary>Empties the queue.</summary>
    /// <returns>The writes, in order.</returns>
    internal PendingWrite[] TakeAll()
    {
        Rewind([]);
        PendingWrite[] writes = [.. _waiting.Select(static queued => queued.Write)];
        _waiting.Clear();
        return writes;
    }

    /// <summary>Removes the writes that have not started and whose callers have stopped waiting or timed out.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="remove">Called for each removed write.</param>
    /// <param name="outlive">Called for each started write whose caller has timed out.</param>
    /// <returns>The next deadline.</returns>
    internal Instant Expire(Instant now, Action<QueuedWrite> remove, Action<QueuedWrite> outlive)
    {
        Instant next = Instant.Never;
        foreach (Queue<QueuedWrite> queue in (ReadOnlySpan<Queue<QueuedWrite>>)[_dispatched, _waiting])
        {
            for (int left = queue.Count; left > 0; left--)
            {
                QueuedWrite queued = queue.Dequeue();
                PendingWrite write = queued.Write;
                if (!write.IsEnded && now < write.Deadline)
                {
                    next = Instant.Earlier(next, Instant.Earlier(write.Deadline, now + PendingRead.SweepInterval));
                }
                else if (queued.Job?.TryWithdraw() ?? true)
                {
                    numbers.Remove(queue == _dispatched ? queued.Number : default);
                    remove(queued);
                    continue;
                }
                else if (!write.IsEnded)
                {
                    outlive(queued);
                }

                queue.Enqueue(queued);
            }
        }

        return next;
    }
}
