namespace Graft.Network;

/// <summary>
/// The context of a client's synchronous calls. Work in this context never needs the thread pool, all of whose threads
/// may be waiting in such calls.
/// </summary>
/// <remarks>
/// Completing tasks on our own threads wouldn't be enough: without a context, .NET queues a continuation to the pool
/// whenever a task completes while it is being awaited. See docs/internals/connections.md.
/// </remarks>
internal class BlockingContext : SynchronizationContext
{
    /// <summary>The context of work that belongs to no single call. Such work may block its thread.</summary>
    internal static BlockingContext Shared { get; } = new();

    /// <summary>Whether the current code runs for synchronous calls.</summary>
    internal static bool IsCurrent => Current is BlockingContext;

    /// <summary>
    /// Moves the work that a synchronous call starts in the scope to <see cref="Shared"/>, so that other calls don't
    /// depend on this caller's thread.
    /// </summary>
    internal static Scope Share() => SwitchTo(IsCurrent ? Shared : Current);

    /// <summary>Runs the work that starts in the scope in <see cref="Shared"/>.</summary>
    internal static Scope Enter() => SwitchTo(Shared);

    public override void Post(SendOrPostCallback d, object? state) =>
        BlockingThreads.Run(() =>
        {
            SetSynchronizationContext(Shared);
            d(state);
        });

    private protected static Scope SwitchTo(SynchronizationContext? context)
    {
        var scope = new Scope(Current);
        SetSynchronizationContext(context);
        return scope;
    }

    /// <summary>Restores the earlier context when disposed.</summary>
    internal readonly ref struct Scope(SynchronizationContext? earlier)
    {
        public void Dispose() => SetSynchronizationContext(earlier);
    }
}
