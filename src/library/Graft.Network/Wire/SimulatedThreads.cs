namespace Graft.Network;

/// <summary>Represents all threads of a process in a simulation.</summary>
/// <remarks>
/// Production code runs on node threads, the log's threads, the thread pool, and any thread that gathers work (see
/// <see cref="InlineWork"/>). Under this synchronization context the code makes the same scheduling choices, and the
/// simulator decides the order of execution.
/// </remarks>
internal abstract class SimulatedThreads : SynchronizationContext
{
    protected SimulatedThreads() => CallerContext.Keep(this);

    /// <summary>
    /// Whether threads of this process run the work that they trigger inline, after their current step.
    /// </summary>
    internal bool Gathers { get; set; }

    /// <summary>Queues a work item to a simulated node thread, the equivalent of <see cref="NodeThreads"/>.</summary>
    internal void PostOwn(IThreadPoolWorkItem work) =>
#pragma warning disable VSTHRD001 // There is no main thread here. The context belongs to the simulation.
        Post(static work => NodeThreads.Execute((IThreadPoolWorkItem)work!), work);
#pragma warning restore VSTHRD001

    /// <summary>Queues a work item to the simulated thread pool, which an application may have starved.</summary>
    internal abstract void PostToPool(IThreadPoolWorkItem work);

    /// <summary>Creates a timer whose callback runs on a simulated node thread.</summary>
    internal abstract ITimer CreateOwnTimer(TimerCallback callback, object state);

    /// <summary>The current synchronization context, or null outside a simulation.</summary>
    internal static new SimulatedThreads? Current => SynchronizationContext.Current as SimulatedThreads;
}
