namespace Graft.Network;

/// <summary>A thread that waits in a synchronous method, and meanwhile runs that method's continuations.</summary>
/// <remarks>
/// Work that outlives the method continues in <see cref="BlockingContext.Shared"/>. Application code may block on a
/// task, so it must run after <see cref="Leave"/> or in <see cref="Suspend"/>.
/// </remarks>
internal sealed class BlockedCaller : BlockingContext
{
    private readonly Lock _gate = new();
    private readonly Queue<(SendOrPostCallback Callback, object? State)> _posted = new();
    private TaskCompletionSource? _wake;
    private bool _hasReturned;

    /// <summary>
    /// Detaches the rest of an <c>async</c> method from the blocked caller. Later awaits may need the thread pool.
    /// </summary>
    internal static void Leave() => _ = Suspend();

    /// <summary>Detaches the current code from the blocked caller until the scope is disposed.</summary>
    internal static Scope Suspend() => SwitchTo(IsCurrent ? null : Current);

    /// <summary>Starts work, and returns its task once that has completed.</summary>
    internal static TTask Run<TTask>(Func<TTask> work)
        where TTask : Task =>
        TaskScheduler.Current == TaskScheduler.Default ? RunHere(work) : RunOnDefaultScheduler(work);

    // Under another scheduler, code that leaves this context would resume there. The task runs on this thread.
    private static TTask RunOnDefaultScheduler<TTask>(Func<TTask> work)
        where TTask : Task
    {
#pragma warning disable RS0030, VSTHRD002 // The task runs synchronously.
        var inline = new Task<TTask>(() => RunHere(work), TaskCreationOptions.DenyChildAttach);
        inline.RunSynchronously(TaskScheduler.Default);
        return inline.GetAwaiter().GetResult();
#pragma warning restore RS0030, VSTHRD002
    }

    private static TTask RunHere<TTask>(Func<TTask> work)
        where TTask : Task
    {
        var caller = new BlockedCaller();
        using Scope scope = SwitchTo(CallerContext.Simulation ?? caller);
        try
        {
            TTask task = work();
            while (caller.Take(task) is var (callback, state))
            {
                SetSynchronizationContext(caller);
                callback(state);
            }

#pragma warning disable MA0100 // The task has completed.
            return task;
#pragma warning restore MA0100
        }
        finally
        {
            // Continuations remain only after an exception, such as an interrupt of the thread.
            while (caller.Take(Task.CompletedTask) is var (callback, state))
            {
                Shared.Post(callback, state);
            }
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        TaskCompletionSource? wake;
        lock (_gate)
        {
            if (_hasReturned)
            {
                Shared.Post(d, state);
                return;
            }

            _posted.Enqueue((d, state));
            wake = _wake;
        }

        wake?.TrySetResult();
    }

    // Waits for the next continuation. Returns null once the work has completed.
    private (SendOrPostCallback Callback, object? State)? Take(Task work)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_posted.Count > 0)
                {
                    return _posted.Dequeue();
                }

                if (work.IsCompleted)
                {
                    _hasReturned = true;
                    return null;
                }

                _wake = new TaskCompletionSource();
            }

            ResponseBatcher.BeforeBlocking();
#pragma warning disable VSTHRD002 // Unlike other waits, a wait for a task makes the pool replace its thread quickly.
            Task.WaitAny([work, _wake.Task], CancellationToken.None);
#pragma warning restore VSTHRD002
        }
    }
}
