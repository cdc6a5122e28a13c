namespace Graft.Coordination;

/// <summary>The holders of one lock or semaphore, and its FIFO queue of waiters.</summary>
internal sealed class LockWaitQueue
{
    // Sorted by slot.
    private readonly List<LockRequest> _held = [];

    // Sorted by request order.
    private readonly SortedSet<LockRequest> _waiting = new(
        Comparer<LockRequest>.Create(static (left, right) => left.Asked.CompareTo(right.Asked))
    );

    internal IReadOnlyList<LockRequest> Held => _held;

    internal int Waiting => _waiting.Count;

    internal bool IsEmpty => _held.Count + _waiting.Count == 0;

    /// <summary>Whether a new request would be granted immediately.</summary>
    internal bool IsFree(int places) => _waiting.Count == 0 && _held.Count < places;

    /// <summary>Adds a waiting request, or a held one restored from a snapshot.</summary>
    internal void Add(LockRequest request)
    {
        if (request.IsHeld)
        {
            _held.Insert(_held.TakeWhile(held => held.Place < request.Place).Count(), request);
        }
        else
        {
            _waiting.Add(request);
        }
    }

    internal void Remove(LockRequest request)
    {
        _ = request.IsHeld ? _held.Remove(request) : _waiting.Remove(request);
    }

    /// <summary>Grants a free slot to the first waiter.</summary>
    /// <returns>The granted request, or null if there is no waiter or no free slot for the first one.</returns>
    internal LockRequest? Grant(long fence, long now)
    {
        if (_waiting.Min is not { } first || _held.Count >= first.Places)
        {
            return null;
        }

        int place = 0;
        while (place < _held.Count && _held[place].Place == place)
        {
            place++;
        }

        LockRequest granted = first with { Fence = fence, Place = place, Since = now };
        _waiting.Remove(first);
        _held.Insert(place, granted);
        return granted;
    }
}
