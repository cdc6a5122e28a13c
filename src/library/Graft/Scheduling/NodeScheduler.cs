using Graft.Network;

namespace Graft;

/// <summary>
/// Runs the turns of a node's actors, either on real threads or on the single thread of a simulation.
/// </summary>
/// <remarks>
/// All of a node's own work starts here, so a simulator can control the order of execution by supplying a
/// <see cref="SynchronizationContext"/>. The embedding application's context is never used: a node started from a UI
/// thread would otherwise wait for that thread to become idle.
/// </remarks>
/// <param name="context">The simulation's context, or null for the thread pool.</param>
internal sealed class NodeScheduler(SynchronizationContext? context)
{
    private static readonly SendOrPostCallback Execute = static actor => ((IThreadPoolWorkItem)actor!).Execute();

    private readonly SimulatedThreads? _simulated = context as SimulatedThreads;

    /// <summary>Whether all work runs on one externally driven thread.</summary>
    internal bool IsSimulated => context is not null;

    /// <summary>The simulation's context, or null on real threads.</summary>
    internal SynchronizationContext? Simulation => context;

    internal void Post(IThreadPoolWorkItem turn)
    {
        if (context is null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(turn, preferLocal: false);
        }
        else if (_simulated is not null)
        {
            _simulated.PostToPool(turn);
        }
        else
        {
#pragma warning disable VSTHRD001 // There is no main thread: this is the simulation's context.
            context.Post(Execute, turn);
#pragma warning restore VSTHRD001
        }
    }

    /// <summary>Queues a caller's continuation to the thread pool, in the same way as a completed task does.</summary>
    internal static void PostContinuation(IThreadPoolWorkItem work) =>
        ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: true);

    /// <summary>
    /// Like <see cref="Post"/>, for a turn that never blocks. A thread that is collecting inline work
    /// (<see cref="InlineWork"/>) runs the turn itself. Otherwise one of the node's own threads does, because the
    /// application may have blocked the thread pool.
    /// </summary>
    internal void PostShort(IThreadPoolWorkItem turn)
    {
        if (Planted.TurnsNeedPool || (context is not null && _simulated is null))
        {
            Post(turn);
        }
        else if (!IsHere || !InlineWork.TryAdd(turn))
        {
            PostOwn(turn);
        }
    }

    /// <summary>Queues a turn that calls the application and may block, but mustn't wait for the pool.</summary>
    internal void PostCallback(IThreadPoolWorkItem turn)
    {
        if (IsSimulated)
        {
            PostShort(turn);
        }
        else if (!CallbackThreads.TryStart(turn.Execute))
        {
            Post(turn);
        }
    }

    // A thread of another simulated process collects inline work only for that process.
    private bool IsHere => _simulated is null || SynchronizationContext.Current == _simulated;

    private void PostOwn(IThreadPoolWorkItem turn)
    {
        if (_simulated is not null)
        {
            _simulated.PostOwn(turn);
        }
        else
        {
            NodeThreads.Post(turn);
        }
    }

    /// <summary>
    /// Runs a turn on the calling thread, unless a simulation or custom context controls the order of execution.
    /// </summary>
    internal void RunHere(IThreadPoolWorkItem turn)
    {
        if (context is null || (_simulated is { Gathers: true } && IsHere))
        {
            turn.Execute();
        }
        else
        {
            PostShort(turn);
        }
    }

    /// <summary>
    /// Runs <paramref name="start"/> with async continuations on this scheduler, without flowing the caller's execution
    /// context.
    /// </summary>
    internal void Start(Action start)
    {
        SynchronizationContext? callers = SynchronizationContext.Current;
        AsyncFlowControl? flow = ExecutionContext.IsFlowSuppressed() ? null : ExecutionContext.SuppressFlow();
        try
        {
            SynchronizationContext.SetSynchronizationContext(context);

            // Also hide the caller's task scheduler.
            using CallerContext.Scope scope = CallerContext.Suspend();
            start();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(callers);
            flow?.Undo();
        }
    }
}
