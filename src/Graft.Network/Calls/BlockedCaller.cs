namespace Graft.Network;

/// <summary>
/// A thread that waits in a synchronous method, and meanwhile runs the continuations of that method's calls. The
/// responses then need no thread of the pool, all of which may be waiting in such methods.
/// </summary>
/// <remarks>
/// A synchronization context would also be captured by work that outlives the method, such as a connection's read
/// loop. Code that other callers share, or that belongs to the application, must call <see cref="Leave"/> first.
/// </remarks>
internal sealed class BlockedCaller
{
    private static readonly AsyncLocal<BlockedCaller?> Flowing = new();

    private readonly Lock _gate = new();
    private readonly Queue<PendingCall> _ended = new();
    private TaskCompletionSource? _wake;
    private bool _hasReturned;

    /// <summary>The caller for which the current code runs, if any.</summary>
    internal static BlockedCaller? Current => Flowing.Value;

    /// <summary>Detaches the rest of an <c>async</c> method from the blocked caller.</summary>
    internal static void Leave() => Flowing.Value = null;

    /// <summary>Detaches the current code from the blocked caller until the scope is disposed.</summary>
    internal static Scope Suspend()
    {
        var scope = new Scope(Current);
        Leave();
        return scope;
    }

    /// <summary>Starts work, and returns its task once that has completed.</summary>
    internal static TTask Run<TTask>(Func<TTask> work)
        where TTask : Task =>
        TaskScheduler.Current == TaskScheduler.Default ? RunHere(work) : RunOnDefaultScheduler(work);

    // Under another scheduler, CallerContext would post each continuation to the pool. The task runs on this thread.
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
        using CallerContext.Scope scope = CallerContext.Suspend();
        BlockedCaller? outer = Flowing.Value;
        var caller = new BlockedCaller();
        Flowing.Value = caller;
        try
        {
            TTask task = work();
            while (caller.Take(task) is { } call)
            {
                call.ResumeHere();
            }

#pragma warning disable MA0100 // The task has completed.
            return task;
#pragma warning restore MA0100
        }
        finally
        {
            Flowing.Value = outer;

            // Calls remain only after an exception, such as an interrupt of the thread.
            while (caller.Take(Task.CompletedTask) is { } call)
            {
                call.ResumeElsewhere();
            }
        }
    }

    /// <summary>Hands over a call that has its outcome. Returns false if the thread no longer waits.</summary>
    internal bool TryResume(PendingCall call)
    {
        TaskCompletionSource? wake;
        lock (_gate)
        {
            if (_hasReturned)
            {
                return false;
            }

            _ended.Enqueue(call);
            wake = _wake;
        }

        wake?.TrySetResult();
        return true;
    }

    // Waits for the next call to resume. Returns null once the work has completed.
    private PendingCall? Take(Task work)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_ended.TryDequeue(out PendingCall? call))
                {
                    return call;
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

    /// <summary>Attaches the current code to the caller again when disposed.</summary>
    internal readonly ref struct Scope(BlockedCaller? caller)
    {
        public void Dispose() => Flowing.Value = caller;
    }
}
