using Graft.Network;

namespace Graft.Client;

/// <summary>
/// Runs asynchronous work outside the caller's synchronization context. The client's awaits resume on the context where
/// they started, which would deadlock if that context's thread were blocked waiting for them.
/// </summary>
internal static class SyncOverAsync
{
    /// <summary>Runs the work. The caller's own awaits still resume on the caller's context.</summary>
    internal static Task<T> RunAsync<T>(Func<Task<T>> work) => CallerContext.Run(work);

    /// <summary>Runs work that has no result.</summary>
    internal static Task RunAsync(Func<Task> work) => CallerContext.Run(work);

    /// <summary>Runs the work and blocks until it completes.</summary>
#pragma warning disable VSTHRD002 // Some framework interfaces are synchronous, and the task has completed.
    internal static T Wait<T>(Func<Task<T>> work) => BlockedCaller.Run(work).GetAwaiter().GetResult();

    /// <summary>Runs the work and blocks until it completes.</summary>
    internal static void Wait(Func<Task> work) => BlockedCaller.Run(work).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
}
