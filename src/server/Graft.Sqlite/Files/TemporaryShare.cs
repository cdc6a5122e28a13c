namespace Graft.Sqlite;

/// <summary>Counts the temporary space that one principal, or a whole node, uses. Thread-safe.</summary>
internal sealed class TemporaryShare
{
    private long _used;

    internal long Add(long bytes) => Interlocked.Add(ref _used, bytes);
}
