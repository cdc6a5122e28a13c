namespace Graft;

/// <summary>Limits a node's concurrent snapshot downloads. Further downloads wait in order. Thread-safe.</summary>
/// <remarks><c>SemaphoreSlim</c> would resume a cancelable wait outside of the node's scheduling context.</remarks>
internal sealed class DownloadSlots
{
    // A node has slots for small and for large snapshots. By default, the sender serves four transfers at once and
    // refuses the rest, which would have to start again.
    internal const int Count = 2;

    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = [];
    private int _taken;

    /// <summary>Waits for a slot. Dispose of the result to free the slot.</summary>
    internal async Task<IDisposable> AcquireAsync(CancellationToken cancellation)
    {
        var granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_taken < Count)
            {
                _taken++;
                return new Slot(this);
            }

            _waiting.Enqueue(granted);
        }

        using CancellationTokenRegistration canceled = cancellation.Register(() =>
            granted.TrySetCanceled(cancellation)
        );
        await granted.Task;
        return new Slot(this);
    }

    private void Release()
    {
        lock (_gate)
        {
            while (_waiting.TryDequeue(out TaskCompletionSource? next))
            {
                if (next.TrySetResult())
                {
                    return;
                }
            }

            _taken--;
        }
    }

    private sealed class Slot(DownloadSlots slots) : IDisposable
    {
        public void Dispose() => slots.Release();
    }
}
