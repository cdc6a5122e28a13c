namespace Graft.Server;

/// <summary>A fair semaphore: waiters are served round-robin by key, however many wait under each key.</summary>
/// <typeparam name="TKey">The key that groups waiters, such as an address.</typeparam>
/// <param name="permits">The number of permits.</param>
internal sealed class FairSemaphore<TKey>(int permits)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, Queue<TaskCompletionSource>> _waiting = [];
    private readonly Queue<TKey> _order = new();
    private int _free = permits;

    /// <summary>Waits for a permit. The caller must call <see cref="Leave"/>.</summary>
    /// <exception cref="OperationCanceledException">The wait was canceled, and no permit was acquired.</exception>
    internal async ValueTask EnterAsync(TKey key, CancellationToken cancellation)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_free > 0)
            {
                _free--;
                return;
            }

            if (!_waiting.TryGetValue(key, out Queue<TaskCompletionSource>? others))
            {
                _waiting[key] = others = new Queue<TaskCompletionSource>();
                _order.Enqueue(key);
            }

            others.Enqueue(waiter);
        }

        using CancellationTokenRegistration registration = cancellation.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token),
            waiter
        );
        await waiter.Task;
    }

    /// <summary>Releases a permit.</summary>
    internal void Leave()
    {
        lock (_gate)
        {
            while (_order.TryDequeue(out TKey? key))
            {
                Queue<TaskCompletionSource> first = _waiting[key];
                TaskCompletionSource waiter = first.Dequeue();
                if (first.Count > 0)
                {
                    _order.Enqueue(key);
                }
                else
                {
                    _waiting.Remove(key);
                }

                if (waiter.TrySetResult())
                {
                    return;
                }
            }

            _free++;
        }
    }
}
