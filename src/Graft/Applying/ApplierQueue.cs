using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>What a state machine is asked, in order, from any thread; and the deadlines of those who ask.</summary>
/// <remarks>A state machine that takes its time lets its askers go at theirs.</remarks>
internal sealed class ApplierQueue(GroupId group, DeadlineQueue? deadlines, IDiskStateMachine? disk) : IDeadline
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly AsyncSignal _signal = new() { Work = LoopWork.Long };
    private readonly Queue<object> _requests = new();

    // Reads that the state machine is answering.
    private readonly List<PendingRead> _asked = [];
    private int _readsQueued;
    private Instant _commitAt = Instant.Never;
    private bool _isStopping;
    private bool _isOver;

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    /// <summary>How many reads wait for the state machine.</summary>
    internal int Reads => Volatile.Read(ref _readsQueued);

    /// <summary>How many reads may.</summary>
    internal int ReadsMax { get; set; } = 10_000;

    /// <summary>Says when committed entries may come here. In the group's turn.</summary>
    internal ApplyDelay Delay { get; } = new();

    /// <summary>Whether the group has ended.</summary>
    internal bool IsStopping => Volatile.Read(ref _isStopping);

    /// <summary>Whether somebody wakes the queue at a deadline.</summary>
    internal bool KeepsDeadlines => deadlines is not null;

    internal Instant Now => deadlines!.Now;

    internal void Add(object request)
    {
        lock (_gate)
        {
            if (!_isOver)
            {
                _readsQueued += request is PendingRead ? 1 : 0;
                _requests.Enqueue(request);
                _signal.Set();
                return;
            }
        }

        Refuse(request, RejectReason.Stopping, $"{group} has stopped.");
    }

    /// <summary>Adds a read, unless too many wait already.</summary>
    internal void Add(PendingRead read)
    {
        bool isTaken;
        lock (_gate)
        {
            isTaken = _isOver || _readsQueued < ReadsMax;
        }

        if (!isTaken)
        {
            read.TryFail(new OverloadedException(
                $"{ReadsMax} reads wait for the state machine of {group} already.", RetryAfter));
            return;
        }

        Add((object)read);
        deadlines?.Set(this, Instant.Earlier(read.Deadline, deadlines.Now + PendingRead.SweepInterval));
    }

    /// <summary>Adds a request to commit, after a while. Where <see cref="KeepsDeadlines"/>.</summary>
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
        List<PendingRead> late = [];
        lock (_gate)
        {
            isCommitDue = _commitAt <= now;
            _commitAt = isCommitDue ? Instant.Never : _commitAt;
            next = _commitAt;
            foreach (PendingRead read in _requests.OfType<PendingRead>().Concat(_asked))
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
                    late.Add(read);
                }
            }
        }

        foreach (PendingRead read in late)
        {
            read.TryFail(new ReadFailedException(
                RejectReason.TimedOut,
                $"The state machine of {group} didn't answer in "
                + $"time.{(disk is { IsDiskFull: true } ? " Its disk is full." : "")}"));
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

    /// <summary>Whether there is something to do.</summary>
    internal bool HasNext(out bool isStopping)
    {
        lock (_gate)
        {
            isStopping = _isStopping;
            return !isStopping && _requests.Count > 0;
        }
    }

    /// <summary>Wakes who waits, though nothing was added.</summary>
    internal void Wake() => _signal.Set();

    /// <summary>Waits until something is added, or the group ends.</summary>
    internal ValueTask WaitAsync() => _signal.WaitAsync();

    /// <summary>Takes the next request; null if there is none.</summary>
    internal object? Take()
    {
        lock (_gate)
        {
            if (_isStopping || !_requests.TryDequeue(out object? request))
            {
                return null;
            }

            if (request is PendingRead read)
            {
                // From here on its deadline is kept for it as one that is asked.
                _readsQueued--;
                _asked.Add(read);
                if (deadlines is not null)
                {
                    read.BeginAnswer(deadlines.Now);
                }
            }

            return request;
        }
    }

    /// <summary>The state machine is through with a read.</summary>
    internal void EndAnswer(PendingRead read)
    {
        lock (_gate)
        {
            _asked.Remove(read);
        }
    }

    /// <summary>
    /// Refuses all that waits, up to where the state is to be made anew, if it is: what comes behind that is for the
    /// new one.
    /// </summary>
    /// <returns>The request to make it anew; null if there is none.</returns>
    internal RebuildRequest? RefuseAll(RejectReason reason, string message)
    {
        var waiting = new List<object>();
        RebuildRequest? rebuild = null;
        lock (_gate)
        {
            while (rebuild is null && _requests.TryDequeue(out object? request))
            {
                _readsQueued -= request is PendingRead ? 1 : 0;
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
        (request as RestoreRequest)?.Content.Dispose();
    }

    /// <summary>
    /// The group has ended. The callers in line are told at once: what is under way may take for ever.
    /// </summary>
    internal void Stop()
    {
        lock (_gate)
        {
            _isStopping = true;
        }

        Close($"{group} is stopping.");
        _signal.Set();
    }

    /// <summary>Takes nothing more: what comes from here on is answered where it comes in.</summary>
    internal void Close(string why)
    {
        lock (_gate)
        {
            _isOver = true;
        }

        while (RefuseAll(RejectReason.Stopping, why) is not null)
        {
            // What comes behind a state that isn't made anew any more has ended too.
        }
    }

    /// <summary>Tells those whom the state machine is answering that it won't.</summary>
    internal void Abandon()
    {
        PendingRead[] asked;
        lock (_gate)
        {
            asked = [.. _asked];
        }

        foreach (PendingRead read in asked)
        {
            read.TryFail(new ReadFailedException(
                RejectReason.Stopping, $"{group} has stopped, and its state machine didn't answer."));
        }
    }
}
