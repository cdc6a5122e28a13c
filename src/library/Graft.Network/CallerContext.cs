using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Graft.Network;

namespace Graft;

/// <summary>
/// Keeps Graft's continuations off the application's <see cref="SynchronizationContext"/> and
/// <see cref="TaskScheduler"/>, whose only thread may be blocked waiting for them.
/// </summary>
/// <remarks>
/// <c>ConfigureAwait(false)</c> would also leave a simulation's context. Instead, each entry point hides the caller's
/// context from everything that it calls, unless that context drives a simulation or is a
/// <see cref="BlockingContext"/>. <c>CallerContextTests</c> checks the entry points of all packages.
/// </remarks>
internal static class CallerContext
{
    private static readonly ConditionalWeakTable<SynchronizationContext, object?> Simulations = [];

    /// <summary>The current context if it drives a simulation, otherwise null.</summary>
    internal static SynchronizationContext? Simulation =>
        SynchronizationContext.Current is { } current && Simulations.TryGetValue(current, out _) ? current : null;

    /// <summary>Registers a context that drives a simulation, and that work must therefore never leave.</summary>
    internal static void Keep(SynchronizationContext context) => Simulations.TryAdd(context, null);

    /// <summary>
    /// Keeps the continuation of a pooled operation in the current simulation, if there is one. <c>AsTask</c> and
    /// <c>ConfigureAwait(false)</c> ask for no context, so their continuations would run on the thread pool.
    /// </summary>
    internal static ValueTaskSourceOnCompletedFlags KeepSimulation(ValueTaskSourceOnCompletedFlags flags) =>
        Simulation is null ? flags : flags | ValueTaskSourceOnCompletedFlags.UseSchedulingContext;

    /// <summary>
    /// Hides the caller's context from the rest of an <c>async</c> method. The runtime restores the context when the
    /// method returns its task (<c>AsyncMethodBuilderCore.Start</c>).
    /// </summary>
    internal static void Leave() => _ = Suspend();

    /// <summary>Hides the caller's context until the scope is disposed, in a method that isn't <c>async</c>.</summary>
    internal static Scope Suspend()
    {
        SynchronizationContext? callers = SynchronizationContext.Current;
        if (callers is not BlockingContext && Simulation is null)
        {
            // Without a context, an await would resume on the current task scheduler.
            SynchronizationContext.SetSynchronizationContext(
                TaskScheduler.Current == TaskScheduler.Default ? null : PoolContext.Instance
            );
        }

        return new Scope(callers);
    }

    /// <summary>Hides the caller's context from a call that starts asynchronous work.</summary>
    internal static T Run<T>(Func<T> start)
    {
        using Scope scope = Suspend();
        return start();
    }

    /// <summary>Hides the caller's context from an iterator, which the caller enters again for each item.</summary>
    internal static IAsyncEnumerable<T> DetachAsync<T>(IAsyncEnumerable<T> items) =>
        items as DetachedEnumerable<T> ?? new DetachedEnumerable<T>(items);

    /// <summary>Restores the caller's context when disposed.</summary>
    internal readonly ref struct Scope(SynchronizationContext? callers)
    {
        public void Dispose() => SynchronizationContext.SetSynchronizationContext(callers);
    }

    // The base class posts to the thread pool, but awaits ignore an instance of the base class itself.
    private sealed class PoolContext : SynchronizationContext
    {
        internal static readonly PoolContext Instance = new();
    }

    private sealed class DetachedEnumerable<T>(IAsyncEnumerable<T> items) : IAsyncEnumerable<T>
    {
        public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
            new DetachedEnumerator<T>(items.GetAsyncEnumerator(cancellationToken));
    }

    private sealed class DetachedEnumerator<T>(IAsyncEnumerator<T> items) : IAsyncEnumerator<T>
    {
        public T Current => items.Current;

        public ValueTask<bool> MoveNextAsync() => Run(items.MoveNextAsync);

        public ValueTask DisposeAsync() => Run(items.DisposeAsync);
    }
}
