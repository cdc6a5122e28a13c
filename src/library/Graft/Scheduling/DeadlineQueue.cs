using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Serves all of a node's deadlines with one timer.</summary>
/// <remarks>
/// When an actor postpones a deadline, as a follower does on every heartbeat, the queue entry isn't moved. Instead, the
/// entry is requeued when the old time arrives (<see cref="IDeadline.PostponedTo"/>). Postponing is therefore free, and
/// a thousand busy groups need no more timer calls than one.
/// </remarks>
internal sealed class DeadlineQueue : IDisposable
{
    // The timer fires this much late, so that groups with simultaneous heartbeats wake together and share a frame. The
    // slack also keeps a timer with millisecond resolution from firing early: an actor that is woken early can only set
    // the same deadline again, repeatedly.
    private static readonly TimeSpan Slack = TimeSpan.FromMilliseconds(1);

    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private readonly PriorityQueue<IDeadline, (Instant At, long Order)> _queue = new();
    private long _order;
    private Instant _timerAt = Instant.Never;
    private Instant _firesAt = Instant.Never;
    private bool _isDisposed;

    internal DeadlineQueue(NodeClock clock)
    {
        Clock = clock;
        _timer = NodeTimer.Create(clock.Time, static queue => ((DeadlineQueue)queue!).OnTimer(), this, isBrief: true);
    }

    internal NodeClock Clock { get; }

    /// <summary>Called whenever the timer fires, with its delay. Must not block.</summary>
    internal Action<TimeSpan>? Fired { get; init; }

    internal Instant Now => Clock.Now;

    internal TimeProvider Time => Clock.Time;

    /// <summary>Wakes <paramref name="waiter"/> at the given time, unless an earlier deadline is already set.</summary>
    internal void Set(IDeadline waiter, Instant at)
    {
        lock (_gate)
        {
            if (at >= waiter.QueuedFor || _isDisposed)
            {
                return;
            }

            waiter.QueuedFor = at;
            _queue.Enqueue(waiter, (at, _order++));
            Arm(at);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _queue.Clear();
        }

        _timer.Dispose();
    }

    private void OnTimer()
    {
        Instant until;
        TimeSpan delay;
        lock (_gate)
        {
            until = Clock.Now;
            delay = until > _firesAt ? until - _firesAt : TimeSpan.Zero;
        }

        // Call outside the lock, so that a slow callback doesn't block others from setting deadlines.
        using (InlineWork.Gather())
        {
            while (TakeDue(until) is { } waiter)
            {
                waiter.OnDeadline();
            }

            // The turns of the due groups run in batches, so that their messages share frames.
            InlineWork.PassOnShort();
        }

        Fired?.Invoke(delay);
    }

    // Returns the next waiter that is due. If none is due, arms the timer and returns null.
    private IDeadline? TakeDue(Instant until)
    {
        lock (_gate)
        {
            _timerAt = Instant.Never;
            while (_queue.TryPeek(out IDeadline? waiter, out (Instant At, long Order) queued) && queued.At <= until)
            {
                _queue.Dequeue();

                // Skip a stale entry that was superseded by an earlier deadline.
                if (waiter.QueuedFor != queued.At)
                {
                    continue;
                }

                // A thread that brings the deadline forward calls Set afterwards, which waits for this lock.
                waiter.QueuedFor = Instant.Never;
                Instant postponed = waiter.PostponedTo;
                if (postponed <= until)
                {
                    return waiter;
                }

                if (postponed != Instant.Never)
                {
                    waiter.QueuedFor = postponed;
                    _queue.Enqueue(waiter, (postponed, _order++));
                }
            }

            if (!_isDisposed && _queue.TryPeek(out _, out (Instant At, long Order) next))
            {
                Arm(next.At);
            }

            return null;
        }
    }

    private void Arm(Instant at)
    {
        if (at >= _timerAt)
        {
            return;
        }

        _timerAt = at;
        Instant now = Clock.Now;
        TimeSpan wait = at - now + Slack;

        // Timers accept at most 49 days. If the timer fires before anything is due, TakeDue rearms the timer.
        wait =
            wait < TimeSpan.Zero ? TimeSpan.Zero
            : wait > WaitMax ? WaitMax
            : wait;
        _firesAt = now + wait;
        _timer.Change(wait, Timeout.InfiniteTimeSpan);
    }
}
