namespace Graft.Sqlite;

/// <summary>Counts the forks of one generation, and tells them when the generation is closed. Thread-safe.</summary>
internal sealed class ForkLifetime
{
    private int _count;
    private int _hasEnded;

    /// <summary>The number of forks that are not disposed.</summary>
    internal int Count => Volatile.Read(ref _count);

    /// <summary>Whether the generation is closed, so that all its forks are lost.</summary>
    internal bool HasEnded => Volatile.Read(ref _hasEnded) != 0;

    /// <summary>Marks the generation as closed.</summary>
    /// <returns>False if the generation was already closed.</returns>
    internal bool TryEnd() => Interlocked.Exchange(ref _hasEnded, 1) == 0;

    internal void OnForkCreated() => Interlocked.Increment(ref _count);

    internal void OnForkDisposed() => Interlocked.Decrement(ref _count);
}
