using Graft.Tests.Support;

namespace Graft.Coordination.Tests;

/// <summary>A simulated process that can be paused. Callbacks are queued until it resumes.</summary>
internal sealed class PausableContext(WorldContext world) : SynchronizationContext
{
    private readonly Queue<(SendOrPostCallback Callback, object? State)> _held = new();

    internal bool IsPaused { get; private set; }

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (IsPaused)
        {
            _held.Enqueue((d, state));
            return;
        }

        world.Post(_ => Run(d, state), null);
    }

    public override SynchronizationContext CreateCopy() => this;

    /// <summary>Starts work in this process.</summary>
    internal Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        CallerContext.Keep(this);
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            return work();
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }

    internal void Pause() => IsPaused = true;

    internal void GoOn()
    {
        IsPaused = false;
        while (_held.TryDequeue(out (SendOrPostCallback Callback, object? State) next))
        {
            Post(next.Callback, next.State);
        }
    }

    private void Run(SendOrPostCallback callback, object? state)
    {
        // The callback was posted before the process was paused.
        if (IsPaused)
        {
            _held.Enqueue((callback, state));
            return;
        }

        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            callback(state);
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }
}
