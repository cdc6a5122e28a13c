using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The limits that apply to all databases of a node together. Thread-safe.</summary>
/// <param name="memory">The node's memory budget; null if it has none.</param>
internal sealed class NodeBudgets(SqliteMemory? memory)
{
    private const long SmallSnapshotBytesMax = 256 << 20;

    private readonly SemaphoreSlim[] _snapshots = [new(2), new(2)];
    private object? _upgrading;

    internal SqliteMemory? Memory => memory;

    /// <summary>The pages of the named databases. The default database has its own cache and buffers.</summary>
    internal SharedPageBudget Pages { get; } =
        new(MemoryShares.Of(memory?.Shares.Total).PageCache, MemoryShares.Of(memory?.Shares.Total).Buffers);

    /// <summary>The size of the temporary files of queries.</summary>
    internal TemporaryShare TemporaryFiles { get; } = new();

    /// <summary>The size of the recorded calls of open transactions.</summary>
    internal TemporaryShare TransactionCalls { get; } = new();

    internal TransactionSlots Transactions { get; } = new();

    /// <summary>Limits the named databases' concurrent snapshots. Each needs a thread and a page cache.</summary>
    /// <remarks>A waiting snapshot delays its journal's folds, so small ones don't wait for large ones.</remarks>
    internal SemaphoreSlim SnapshotSlots(long bytes) => _snapshots[bytes <= SmallSnapshotBytesMax ? 0 : 1];

    /// <summary>Lets one database at a time change its engine, because that copies the database.</summary>
    internal bool TryBeginUpgrade(object database) =>
        (Interlocked.CompareExchange(ref _upgrading, database, null) ?? database) == database;

    /// <summary>Ends a database's upgrade, if it has begun one.</summary>
    internal void EndUpgrade(object database) => Interlocked.CompareExchange(ref _upgrading, null, database);
}
