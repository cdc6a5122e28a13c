using Graft.Consensus;

namespace Graft.Archive.Tests;

/// <summary>One node's connection to a store, with fault injection for the failures of a real store.</summary>
internal sealed class WeakStore(MemoryStore store, TimeProvider time, SeededRandom random) : IArchiveStore
{
    // The same timeout as the real stores.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public string Location => "memory";

    internal StoreMood Mood { get; set; }

    /// <summary>The duration of each call while the store is healthy.</summary>
    internal TimeSpan Latency { get; set; }

    /// <summary>The peak number of concurrent calls.</summary>
    internal int CallsAtOnce { get; private set; }

    private int Calls { get; set; }

    /// <summary>The names that this node has written or deleted.</summary>
    internal List<string> Changed { get; } = [];

    public async Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        Changed.Add(name);
        return await CallAsync(() => store.PutAsync(name, content, cancellation), cancellation);
    }

    public Task<ReadOnlyMemory<byte>> ReadAsync(string name, long offset, int count, CancellationToken cancellation) =>
        CallAsync(() => store.ReadAsync(name, offset, count, cancellation), cancellation);

    public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation) =>
        CallAsync(() => store.ListAsync(prefix, after, cancellation), cancellation);

    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        Changed.Add(name);
        await CallAsync(
            async () =>
            {
                await store.DeleteAsync(name, cancellation);
                return true;
            },
            cancellation
        );
    }

    public void Dispose() { }

    private async Task<T> CallAsync<T>(Func<Task<T>> call, CancellationToken cancellation)
    {
        switch (Mood)
        {
            case StoreMood.Away:
                throw new ArchiveException(ArchiveError.Away, "It's away.");
            case StoreMood.Full:
                throw new ArchiveException(ArchiveError.Full, "It's full.");
            case StoreMood.Hanging:
                await Task.Delay(Patience, time, cancellation);
                throw new ArchiveException(ArchiveError.Slow, "It doesn't answer.");
            case StoreMood.Slow:
                await Task.Delay(TimeSpan.FromMilliseconds(random.Next(0, 4999)), time, cancellation);
                return await call();
            case StoreMood.Lossy when random.Next(0, 1) == 0:
                // The operation may or may not have taken effect.
                if (random.Next(0, 1) == 0)
                {
                    await call();
                }

                throw new ArchiveException(ArchiveError.Failed, "The connection was lost.");
            case StoreMood.Well when Latency > TimeSpan.Zero:
                CallsAtOnce = Math.Max(CallsAtOnce, ++Calls);
                await Task.Delay(Latency, time, cancellation);
                Calls--;
                return await call();
            default:
                return await call();
        }
    }
}

internal enum StoreMood
{
    Well,
    Away,
    Full,
    Hanging,
    Slow,
    Lossy,
}
