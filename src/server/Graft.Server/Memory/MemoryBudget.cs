namespace Graft.Server;

/// <summary>
/// A memory budget that all clients share, for request bodies or large responses. Memory is reserved before it is used.
/// Some instances count streams, sockets or logins instead of bytes.
/// </summary>
/// <remarks>
/// One user gets at most three quarters, or <c>ofOneLeast</c> if that is more, so that a client that sends or reads
/// slowly can't lock the others out.
/// </remarks>
/// <param name="max">The budget, in bytes.</param>
/// <param name="ofOneLeast">The minimum for the per-user limit, because a single request may need this much.</param>
internal sealed class MemoryBudget(long max, long ofOneLeast = 0)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _held = new(StringComparer.Ordinal);
    private readonly LinkedList<(string Owner, long Bytes, TaskCompletionSource Turn)> _waiting = [];
    private long _free = max;

    /// <summary>The per-user limit.</summary>
    internal long PerOwnerMax { get; } = Math.Max(max - (max / 4), ofOneLeast);

    /// <summary>Reserves memory if it is available now.</summary>
    /// <param name="owner">The user or address to charge.</param>
    /// <param name="bytes">The amount.</param>
    internal bool TryReserve(string owner, long bytes)
    {
        lock (_gate)
        {
            return bytes == 0 || (!IsAwaited_NeedsLock(owner) && TryReserve_NeedsLock(owner, bytes));
        }
    }

    /// <summary>Reserves memory, waiting until it is available.</summary>
    /// <exception cref="OperationCanceledException">The wait was canceled, and nothing was reserved.</exception>
    internal async Task ReserveAsync(string owner, long bytes, CancellationToken cancellation)
    {
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.AddLast((owner, bytes, completion));
            Admit_NeedsLock();
        }

        using CancellationTokenRegistration registration = cancellation.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token),
            completion
        );
        try
        {
            await completion.Task;
        }
        catch (OperationCanceledException)
        {
            // The canceled waiter may have been blocking later ones that fit.
            lock (_gate)
            {
                Admit_NeedsLock();
            }

            throw;
        }
    }

    /// <summary>Whether an owner could use this much more memory within the limits.</summary>
    internal bool HasAvailable(string owner, long bytes)
    {
        lock (_gate)
        {
            return bytes <= _free && _held.GetValueOrDefault(owner) + bytes <= PerOwnerMax;
        }
    }

    /// <summary>Accounts for memory that is already in use, even if that exceeds the limits.</summary>
    internal void Charge(string owner, long bytes)
    {
        lock (_gate)
        {
            _held[owner] = _held.GetValueOrDefault(owner) + bytes;
            _free -= bytes;
        }
    }

    /// <summary>Releases memory.</summary>
    /// <param name="owner">The owner that was charged.</param>
    /// <param name="bytes">The amount, which must not exceed the amount reserved.</param>
    internal void Release(string owner, long bytes)
    {
        if (bytes > 0)
        {
            lock (_gate)
            {
                Release_NeedsLock(owner, bytes);
                Admit_NeedsLock();
            }
        }
    }

    // Whether a waiter has priority over a new reservation: a waiter that is blocked on the shared budget, or one with
    // the same owner. An owner that has reached the per-user limit doesn't block others.
    private bool IsAwaited_NeedsLock(string owner) =>
        _waiting.Any(waiter => !waiter.Turn.Task.IsCompleted && (waiter.Owner == owner || waiter.Bytes > _free));

    private bool TryReserve_NeedsLock(string owner, long bytes)
    {
        long held = _held.GetValueOrDefault(owner);
        if (bytes > _free || held + bytes > PerOwnerMax)
        {
            return false;
        }

        _held[owner] = held + bytes;
        _free -= bytes;
        return true;
    }

    private void Release_NeedsLock(string owner, long bytes)
    {
        _free += bytes;
        long left = _held[owner] - bytes;
        if (left > 0)
        {
            _held[owner] = left;
        }
        else
        {
            _held.Remove(owner);
        }
    }

    private void Admit_NeedsLock()
    {
        for (
            LinkedListNode<(string Owner, long Bytes, TaskCompletionSource Turn)>? next = _waiting.First;
            next is not null;

        )
        {
            LinkedListNode<(string Owner, long Bytes, TaskCompletionSource Turn)> waiter = next;
            next = waiter.Next;
            (string owner, long bytes, TaskCompletionSource completion) = waiter.Value;
            if (completion.Task.IsCompleted)
            {
                _waiting.Remove(waiter);
            }
            else if (TryReserve_NeedsLock(owner, bytes))
            {
                _waiting.Remove(waiter);
                if (!completion.TrySetResult())
                {
                    Release_NeedsLock(owner, bytes);
                }
            }
            else if (bytes > _free)
            {
                // Stop here even if later waiters would fit, or large reservations would starve.
                return;
            }
        }
    }
}
