namespace Graft.Client;

/// <summary>
/// Runs asynchronous work outside the caller's synchronization context. The client's awaits resume on the context where
/// they started, which would deadlock if that context's thread were blocked waiting for them.
/// </summary>
internal static class SyncOverAsync
{
    /// <summary>
    /// The type of the simulation's synchronization context, which work must never leave. Null outside tests.
    /// </summary>
    internal static Type? Simulated { get; set; }

    private static bool IsFree =>
        (SynchronizationContext.Current is not { } context || context.GetType() == Simulated)
        && TaskScheduler.Current == TaskScheduler.Default;

#pragma warning disable RS0030 // Leaving the context is the purpose of this class.
    /// <summary>Runs the work. The caller's own awaits still resume on the caller's context.</summary>
    internal static Task<T> RunAsync<T>(Func<Task<T>> work) => IsFree ? work() : Task.Run(work);

    /// <summary>Runs work that has no result.</summary>
    internal static Task RunAsync(Func<Task> work) => IsFree ? work() : Task.Run(work);
#pragma warning restore RS0030

    /// <summary>Runs the work and blocks until it completes.</summary>
#pragma warning disable VSTHRD002 // Some framework interfaces are synchronous, and the work never needs this thread.
    internal static T Wait<T>(Func<Task<T>> work) => RunAsync(work).GetAwaiter().GetResult();

    /// <summary>Runs the work and blocks until it completes.</summary>
    internal static void Wait(Func<Task> work) => RunAsync(work).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
}
