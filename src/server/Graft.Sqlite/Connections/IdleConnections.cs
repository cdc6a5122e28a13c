namespace Graft.Sqlite;

/// <summary>Limits the connections that all named databases of a node keep open for reuse. Thread-safe.</summary>
/// <param name="max">The limit.</param>
/// <param name="memory">SQLite's memory; null if the node has no budget.</param>
internal sealed class IdleConnections(int max, SqliteMemory? memory)
{
    private int _count;

    internal int Count => Volatile.Read(ref _count);

    /// <summary>Counts a connection until <see cref="Release"/>, unless it must be closed.</summary>
    /// <param name="isFirst">Whether its database keeps no other of its kind. Half the limit is for those.</param>
    internal bool TryKeep(bool isFirst)
    {
        // Each connection has a copy of the schema, which it can't release.
        if (Interlocked.Increment(ref _count) <= (isFirst ? max : max / 2) && !(memory?.Used > memory?.Limit / 2))
        {
            return true;
        }

        Release();
        return false;
    }

    internal void Release(int count = 1) => Interlocked.Add(ref _count, -count);
}
