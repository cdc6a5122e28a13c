using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The limits that apply to all databases of a node together. Thread-safe.</summary>
/// <param name="memory">The node's memory budget; null if it has none.</param>
/// <param name="time">The clock.</param>
/// <param name="readersMax">The limit on the concurrent queries of one database.</param>
internal sealed class NodeBudgets(SqliteMemory? memory, TimeProvider time, int readersMax = 16)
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

    /// <summary>The readers, forks and executor connections that the named databases keep for reuse.</summary>
    internal IdleConnections Idle { get; } = new(MemoryShares.Of(memory?.Shares.Total).IdleConnections, memory);

    /// <summary>The running queries of the named databases.</summary>
    internal WorkSlots Queries { get; } =
        new(int.CreateSaturating(readersMax + 8L), int.CreateSaturating(readersMax + 48L), time);

    /// <summary>The files and scripts that are being checked for a named database, or sent to its log.</summary>
    internal WorkSlots Loads { get; } = new(4, 12, time);

    /// <summary>The backups and dumps of named databases.</summary>
    internal WorkSlots Backups { get; } = new(4, 24, time);

    /// <summary>Limits the named databases' concurrent snapshots. Each needs a thread and a page cache.</summary>
    /// <remarks>A waiting snapshot delays its journal's folds, so small ones don't wait for large ones.</remarks>
    internal SemaphoreSlim SnapshotSlots(long bytes) => _snapshots[bytes <= SmallSnapshotBytesMax ? 0 : 1];

    /// <summary>Lets one database at a time change its engine, because that copies the database.</summary>
    internal bool TryBeginUpgrade(object database) =>
        (Interlocked.CompareExchange(ref _upgrading, database, null) ?? database) == database;

    /// <summary>Ends a database's upgrade, if it has begun one.</summary>
    internal void EndUpgrade(object database) => Interlocked.CompareExchange(ref _upgrading, null, database);
}
