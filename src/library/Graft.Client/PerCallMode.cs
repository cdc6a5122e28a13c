using Graft.Network;

namespace Graft.Client;

/// <summary>
/// State that synchronous and asynchronous calls don't share, because the former must not wait for work that needs the
/// thread pool.
/// </summary>
internal sealed class PerCallMode<T>(Func<T> create)
{
    internal T Synchronous { get; } = create();

    internal T Asynchronous { get; } = create();

    /// <summary>The state for the current call.</summary>
    internal T Current => BlockingContext.IsCurrent ? Synchronous : Asynchronous;

    /// <summary>Runs an operation on both values, each in its own context.</summary>
    internal async ValueTask ForBothAsync(Func<T, ValueTask> operation)
    {
        Task synchronous;
        Task asynchronous;
        using (BlockingContext.Enter())
        {
            synchronous = operation(Synchronous).AsTask();
        }

        using (BlockedCaller.Suspend())
        {
            asynchronous = operation(Asynchronous).AsTask();
        }

        await synchronous;
        await asynchronous;
    }
}
