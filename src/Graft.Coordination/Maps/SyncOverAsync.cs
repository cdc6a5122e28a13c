namespace Graft.Coordination;

/// <summary>
/// Blocks on asynchronous work, for framework interfaces that are synchronous. The work runs outside the caller's
/// synchronization context, because continuations posted to that context would deadlock with the blocked thread.
/// </summary>
internal static class SyncOverAsync
{
#pragma warning disable VSTHRD002 // The interface must block, and the work doesn't need this thread.
    internal static T Wait<T>(Func<Task<T>> work) => RunAsync(work).GetAwaiter().GetResult();

    internal static void Wait(Func<Task> work) => RunAsync(work).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private static bool IsFree =>
        SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;

#pragma warning disable RS0030 // Leaving the context is the purpose of this class.
    private static Task<T> RunAsync<T>(Func<Task<T>> work) => IsFree ? work() : Task.Run(work);

    /// <summary>Starts work outside the caller's context.</summary>
    internal static Task RunAsync(Func<Task> work) => IsFree ? work() : Task.Run(work);
#pragma warning restore RS0030
}
