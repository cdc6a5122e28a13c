using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>A thread-safe FIFO queue of requests for a state machine, which also enforces read deadlines.</summary>
/// <remarks>Reads time out at their deadlines even if the state machine is slow.</remarks>
internal sealed class ApplierQueue(GroupId group, DeadlineQueue? deadlines, IDiskStateMachine? disk) : IDeadline
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly AsyncSignal _signal = new()
    {
        Work = LoopWork.Long,
        Pace = deadlines?.Time is SuspendAwareTime real ? new LoopPace(real) : null,
    };
    private readonly Queue<object> _requests = new();

    // Reads that the state machine is currently serving.
    private readonly List<PendingRead> _running = [];
    private int _readsQueued;

    // The number of queued requests that reads must not overtake.
    private int _barriers;
    private ulong _readable;
    private Instant _commitAt = Instant.Never;
    private bool _isStopping;
    private bool _isClosed;
    private volatile bool _mayOvertake;
    private Task? _disposeAfter;

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    /// <summary>The number of reads queued for the state machine.</summary>
    internal int Reads => Volatile.Read(ref _readsQueued);

    /// <summary>The approximate number of reads that the state machine is serving.</summary>
    internal int ReadsRunning => _running.Count;

    /// <summary>The maximum number of queued reads.</summary>
    internal int ReadsMax { get; set; } = 10_000;

    /// <summary>Decides when committed entries may be submitted. Only the group's actor may use this.</summary>
    internal ApplyDelay Delay { get; } = new();

    /// <summary>The request that <see cref="Take"/> returned last, until the applier has served it.</summary>
    internal PendingSince Serving { get; } = new();

    /// <summary>Whether the group is stopping.</summary>
    internal bool IsStopping => Volatile.Read(ref _isStopping);

    /// <summary>Whether a deadline queue is available to wake this queue.</summary>
    internal bool KeepsDeadlines => deadlines is not null;

    /// <summary>Whether <see cref="TakeOvertaking"/> returns reads.</summary>
    internal bool MayOvertake
    {
        get => _mayOvertake;
        set => _mayOvertake = value;
    }

    /// <summary>The index of the state that reads may use without being queued, or zero if all must be.</summary>
    internal LogIndex Readable => new(Volatile.Read(ref _readable));

    /// <summary>Whether the next request is a remote client's read.</summary>
    internal bool IsServedReadNext
    {
        get
        {
            lock (_gate)
            {
                return _requests.TryPeek(out object? next) && next is PendingRead { IsServed: true };
            }
        }
    }

    internal Instant Now => deadlines!.Now;

    internal void Add(object request)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _readsQueued += request is PendingRead ? 1 : 0;
                if (IsBarrier(request))
                {
                    _barriers++;
                    Volatile.Write(ref _readable, 0);
                }

                _requests.Enqueue(request);
                _signal.Set();
                return;
            }
        }

        Refuse(request, RejectReason.Stopping, $"{group} has stopped.");
    }

    /// <summary>Sets <see cref="Readable"/>, unless a barrier is queued. Not for use during a barrier.</summary>
    internal void PublishReadable(LogIndex index)
    {
        lock (_gate)
        {
            Volatile.Write(ref _readable, _barriers > 0 || _isClosed ? 0 : index.Value);
        }
    }

    // Any request other than entries, commits and reads may replace the state or declare it wrong.
    private static bool IsBarrier(object request) => request is not (PendingRead or ApplyWork or CommitRequest);

    /// <summary>Enqueues a read, or fails it if too many are already queued.</summary>
    internal void Add(PendingRead read)
    {
        bool isAccepted;
        lock (_gate)
        {
            isAccepted = _isClosed || _readsQueued < ReadsMax;
        }

        if (!isAccepted)
        {
            read.TryFail(
                new OverloadedException(
                    $"Too many reads are queued for the state machine of {group} (the limit is "
                        + $"{ReadsMax}). Retry later.",
                    RetryAfter
                )
            );
            return;
        }

        Add((object)read);
        deadlines?.Set(this, Instant.Earlier(read.Deadline, deadlines.Now + PendingRead.SweepInterval));
    }

    /// <summary>Enforces the deadline of a read that bypasses the queue. Returns false after a stop.</summary>
    internal bool TryBeginAtOnce(PendingRead read)
    {
        lock (_gate)
        {
            if (_isStopping || _isClosed)
            {
                return false;
            }

            _readsQueued++;
            BeginRead_NeedsLock(read);
        }

        deadlines?.Set(this, Instant.Earlier(read.Deadline, deadlines.Now + PendingRead.SweepInterval));
        return true;
    }

    /// <summary>Schedules a commit request within the given time. Requires <see cref="KeepsDeadlines"/>.</summary>
    internal void CommitWithin(TimeSpan time)
    {
        bool isFirst;
        Instant at = Now + time;
        lock (_gate)
        {
            isFirst = _commitAt == Instant.Never;
            _commitAt = isFirst ? at : _commitAt;
        }

        if (isFirst)
        {
            deadlines!.Set(this, at);
        }
    }

    void IDeadline.OnDeadline()
    {
        Instant now = deadlines!.Now;
        Instant next = Instant.Never;
        bool isCommitDue;
        List<PendingRead> expired = [];
        lock (_gate)
        {
            isCommitDue = _commitAt <= now;
            _commitAt = isCommitDue ? Instant.Never : _commitAt;
            next = _commitAt;
            foreach (PendingRead read in _requests.OfType<PendingRead>().Concat(_running))
            {
                if (read.IsEnded)
                {
                    continue;
                }

                if (now < read.Deadline)
                {
                    next = Instant.Earlier(next, Instant.Earlier(read.Deadline, now + PendingRead.SweepInterval));
                }
                else
                {
                    expired.Add(read);
                }
            }
        }

        foreach (PendingRead read in expired)
        {
            read.TryFail(
                new ReadFailedException(
                    RejectReason.TimedOut,
                    $"The read timed out waiting for the state machine of {group}."
                        + $"{(disk is { IsDiskFull: true } ? " Its disk is full." : "")}"
                )
            );
        }

        if (isCommitDue)
        {
            Add(CommitRequest.Instance);
        }

        DropEnded();
        if (next != Instant.Never)
        {
            deadlines.Set(this, next);
        }
    }

    private void DropEnded()
    {
        lock (_gate)
        {
            for (int left = _requests.Count; left > 0; left--)
            {
                object request = _requests.Dequeue();
                if (request is PendingRead { IsEnded: true })
                {
                    _readsQueued--;
                }
                else
                {
                    _requests.Enqueue(request);
                }
            }
        }
    }

    /// <summary>Whether a request is ready to be served.</summary>
    internal bool HasNext(out bool isStopping)
    {
        lock (_gate)
        {
            isStopping = _isStopping;
            return !isStopping && _requests.Count > 0;
        }
    }

    /// <summary>Wakes the waiter without adding a request.</summary>
    internal void Wake() => _signal.Set();

    /// <summary>Waits until a request is added or the group stops.</summary>
    internal ValueTask WaitAsync() => _signal.WaitAsync();

    /// <summary>Dequeues the next request. Returns null if there is none.</summary>
    internal object? Take()
    {
        lock (_gate)
        {
            if (_isStopping || !_requests.TryDequeue(out object? request))
            {
                return null;
            }

            _barriers -= IsBarrier(request) ? 1 : 0;
            if (request is PendingRead read)
            {
                BeginRead_NeedsLock(read);
            }

            Serving.Set(deadlines?.Now ?? Instant.Never);
            return request;
        }
    }

    /// <summary>Dequeues the reads that may run during the current request, up to the first barrier.</summary>
    internal List<PendingRead> TakeOvertaking()
    {
        List<PendingRead> reads = [];
        lock (_gate)
        {
            bool mayOvertake = _mayOvertake && !_isStopping;
            for (int left = _requests.Count; left > 0; left--)
            {
                object request = _requests.Dequeue();
                mayOvertake &= !IsBarrier(request);
                if (mayOvertake && request is PendingRead { Visit: null } read)
                {
                    BeginRead_NeedsLock(read);
                    reads.Add(read);
                }
                else
                {
                    _requests.Enqueue(request);
                }
            }
        }

        return reads;
    }

    // From here on, the read's deadline is tracked in the list of running reads.
    private void BeginRead_NeedsLock(PendingRead read)
    {
        _readsQueued--;
        _running.Add(read);
        if (deadlines is not null)
        {
            read.BeginQuery(deadlines.Now);
        }
    }

    /// <summary>Records that the state machine has finished a read.</summary>
    internal void EndAnswer(PendingRead read)
    {
        lock (_gate)
        {
            _running.Remove(read);
        }
    }

    /// <summary>
    /// Rejects queued requests up to the next rebuild request. Later requests are kept for the rebuilt state.
    /// </summary>
    /// <returns>The rebuild request, or null if there is none.</returns>
    internal RebuildRequest? RefuseAll(RejectReason reason, string message)
    {
        var waiting = new List<object>();
        RebuildRequest? rebuild = null;
        lock (_gate)
        {
            while (rebuild is null && _requests.TryDequeue(out object? request))
            {
                _readsQueued -= request is PendingRead ? 1 : 0;
                _barriers -= IsBarrier(request) ? 1 : 0;
                rebuild = request as RebuildRequest;
                waiting.Add(request);
            }
        }

        foreach (object request in waiting)
        {
            Refuse(request, reason, message);
        }

        return rebuild;
    }

    private static void Refuse(object request, RejectReason reason, string message)
    {
        (request as PendingRead)?.TryFail(new ReadFailedException(reason, message));
        (request as ExecutorRequest)?.Refuse(reason, message);
        (request as RestoreRequest)?.Content.Dispose();
    }

    /// <summary>
    /// Stops the queue. Queued requests fail immediately, because the current request may never finish.
    /// </summary>
    /// <param name="disposeAfter">A task that must complete before the state machine is disposed, or null.</param>
    internal void Stop(Task? disposeAfter = null)
    {
        lock (_gate)
        {
            (_isStopping, _disposeAfter) = (true, _disposeAfter ?? disposeAfter);
        }

        Close($"{group} is stopping.");
        _signal.Set();
    }

    /// <summary>Waits until the state machine may be disposed.</summary>
    internal Task WaitForDisposalAsync() => Volatile.Read(ref _disposeAfter) ?? Task.CompletedTask;

    /// <summary>Closes the queue. Later requests are rejected as they are added.</summary>
    internal void Close(string reason)
    {
        lock (_gate)
        {
            _isClosed = true;
            Volatile.Write(ref _readable, 0);
        }

        while (RefuseAll(RejectReason.Stopping, reason) is not null)
        {
            // No rebuild will happen, so also reject the requests queued after the rebuild request.
        }
    }

    /// <summary>Fails the reads that the state machine is currently serving.</summary>
    internal void Abandon()
    {
        PendingRead[] running;
        lock (_gate)
        {
            running = [.. _running];
        }

        foreach (PendingRead read in running)
        {
            read.TryFail(
                new ReadFailedException(
                    RejectReason.Stopping,
                    $"{group} stopped before its state machine completed the read."
                )
            );
        }
    }
}
