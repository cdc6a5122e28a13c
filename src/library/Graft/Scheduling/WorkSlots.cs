using Graft.Network;

namespace Graft;

/// <summary>Limits one kind of work for all groups of a node together. Groups take turns. Thread-safe.</summary>
/// <remarks>
/// Long work must not block short work. Whenever the queue hasn't moved for <see cref="StallTime"/>, a quarter of
/// the usual slots is therefore added, up to a maximum. Only groups that hold few slots can take an added one.
/// </remarks>
/// <param name="usual">The number of slots while the queue moves.</param>
/// <param name="max">The number of slots that is never exceeded.</param>
/// <param name="time">The clock.</param>
internal sealed class WorkSlots(int usual, int max, TimeProvider time)
{
    internal static readonly TimeSpan StallTime = TimeSpan.FromMilliseconds(100);

    private const int FewSlots = 2;

    private readonly Lock _gate = new();
    private readonly LinkedList<Share> _waiting = new();
    private ITimer? _timer;
    private int _added;
    private int _held;
    private bool _hasMoved;

    /// <summary>The number of slots in use.</summary>
    internal int Held => Volatile.Read(ref _held);

    /// <summary>Whether any group waits for a slot.</summary>
    internal bool HasWaiters => Volatile.Read(ref _timer) is not null;

    private int Step => Math.Max(1, usual / 4);

    /// <summary>Waits for one slot, which is held until the result is disposed.</summary>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    internal async ValueTask<IDisposable> EnterAsync(CancellationToken cancellation)
    {
        var granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var share = new Share(this, () => granted.TrySetResult());
        try
        {
            if (!share.TryTake())
            {
                using CancellationTokenRegistration registration = cancellation.Register(() =>
                    granted.TrySetCanceled(cancellation)
                );
                await granted.Task;
            }

            return share;
        }
        catch
        {
            share.Dispose();
            throw;
        }
    }

    private bool MayTake_NeedsLock(Share share) => _held < (share.Held < FewSlots ? usual + _added : usual);

    private bool CanGrant_NeedsLock() => _waiting.Any(MayTake_NeedsLock);

    // Some added slots stay free while long work holds the others, so that short work needn't wait for another stall.
    private void Shrink_NeedsLock()
    {
        if (_waiting.Count == 0)
        {
            _added = Math.Clamp(_held + Step - usual, 0, _added);
        }
    }

    private void OnTimer()
    {
        lock (_gate)
        {
            if (!_hasMoved && _waiting.Any(static share => share.Held < FewSlots))
            {
                _added = Math.Min(_added + Step, max - usual);
            }
        }

        // Granting an added slot doesn't count as movement.
        Grant();
        Volatile.Write(ref _hasMoved, false);
    }

    private void Grant()
    {
        while (HasWaiters && ReserveNext() is { } share)
        {
            share.OnGranted();
        }
    }

    private Share? ReserveNext()
    {
        lock (_gate)
        {
            LinkedListNode<Share>? next = _held < usual + _added ? _waiting.First : null;
            while (next is not null && !MayTake_NeedsLock(next.Value))
            {
                next = next.Next;
            }

            next?.Value.Reserve_NeedsLock();
            return next?.Value;
        }
    }

    private void Enqueue_NeedsLock(LinkedListNode<Share> place)
    {
        _waiting.AddLast(place);
        if (_timer is null)
        {
            _hasMoved = false;
            _timer = NodeTimer.Create(time, static self => ((WorkSlots)self!).OnTimer(), this);
            _timer.Change(StallTime, StallTime);
        }
    }

    private void Dequeue_NeedsLock(LinkedListNode<Share> place)
    {
        _waiting.Remove(place);
        if (_waiting.Count == 0)
        {
            _timer!.Dispose();
            _timer = null;
        }
    }

    /// <summary>One group's slots, and its place in the queue. Disposal gives up both.</summary>
    internal sealed class Share : IDisposable
    {
        private readonly WorkSlots _slots;
        private readonly LinkedListNode<Share> _place;
        private bool _isReserved;

        /// <param name="slots">The node's slots.</param>
        /// <param name="granted">
        /// Called on any thread when a slot has been reserved for the next <see cref="TryTake"/>. Must only schedule
        /// work, because the thread may hold another group's locks.
        /// </param>
        internal Share(WorkSlots slots, Action granted) => (_slots, _place, OnGranted) = (slots, new(this), granted);

        /// <summary>The number of slots that the group holds, including a reserved one.</summary>
        internal int Held { get; private set; }

        internal Action OnGranted { get; }

        public void Dispose()
        {
            Withdraw();
            Release(int.MaxValue);
        }

        /// <summary>Takes a slot, or else joins the queue until the grant or <see cref="Withdraw"/>.</summary>
        internal bool TryTake()
        {
            lock (_slots._gate)
            {
                if (_isReserved)
                {
                    _isReserved = false;
                    return true;
                }

                if (_place.List is not null)
                {
                    return false;
                }

                // A slot that was just released belongs to those who have waited for it.
                if (!_slots.MayTake_NeedsLock(this) || (_slots.HasWaiters && _slots.CanGrant_NeedsLock()))
                {
                    _slots.Enqueue_NeedsLock(_place);
                    return false;
                }

                Count_NeedsLock(1);
                return true;
            }
        }

        /// <summary>Returns slots that were taken, at most as many as the group holds.</summary>
        internal void Release(int count = 1)
        {
            lock (_slots._gate)
            {
                Count_NeedsLock(-Math.Min(count, Held - (_isReserved ? 1 : 0)));
            }

            _slots.Grant();
        }

        /// <summary>Leaves the queue, and passes on a slot that was reserved but not taken.</summary>
        internal void Withdraw()
        {
            lock (_slots._gate)
            {
                if (_place.List is not null)
                {
                    _slots.Dequeue_NeedsLock(_place);
                }

                Count_NeedsLock(_isReserved ? -1 : 0);
                _isReserved = false;
            }

            _slots.Grant();
        }

        internal void Reserve_NeedsLock()
        {
            _slots.Dequeue_NeedsLock(_place);
            Count_NeedsLock(1);
            (_isReserved, _slots._hasMoved) = (true, true);
        }

        private void Count_NeedsLock(int change)
        {
            Held += change;
            _slots._held += change;
            _slots.Shrink_NeedsLock();
        }
    }
}
