using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>This node's copy of the database.</summary>
/// <remarks>
/// Properties are thread-safe. Methods that return a task are called by the node and use the writer thread themselves.
/// Call the other methods on the writer thread, unless they are documented as thread-safe.
/// </remarks>
internal interface IReplica : IDisposable
{
    ReplicationMode Mode { get; }

    /// <inheritdoc cref="IDiskStateMachine.Durable"/>
    LogIndex Durable { get; }

    /// <summary>Whether the state was discarded after a failed fsync or corruption.</summary>
    bool IsDiscarded { get; }

    /// <summary>The size of the database file in bytes.</summary>
    long DatabaseBytes { get; }

    /// <summary>The size of the committed changes that have not been copied into the database file yet.</summary>
    long JournalBytes { get; }

    /// <summary>Opens real files in the database's directory with the current engine; null while closed.</summary>
    ConnectionFactory? FactoryIfOpen { get; }

    /// <summary>The committed settings; null while they are unknown.</summary>
    DatabaseSettings? Settings { get; }

    /// <summary>The source of interactive transactions; null unless a page store is open.</summary>
    TransactionSource? Transactions { get; }

    /// <summary>Opens the state that the directory contains.</summary>
    /// <returns>The node's rows; empty for a new database.</returns>
    IReadOnlyList<StateRow> Open();

    /// <inheritdoc cref="IDiskStateMachine.CommitAsync"/>
    ValueTask CommitAsync(StateCommit commit);

    /// <summary>Like <see cref="IDiskStateMachine.TryLeaveOpen"/>, on the node's thread.</summary>
    bool TryLeaveOpen();

    /// <inheritdoc cref="IDiskStateMachine.CheckpointAsync"/>
    void Checkpoint();

    /// <summary>Discards everything that has not been committed.</summary>
    void RollBack();

    /// <summary>Captures the committed state for a snapshot. Thread-safe.</summary>
    IStateImage Capture();

    /// <summary>Captures the committed state for a backup or a dump. Thread-safe.</summary>
    SqliteImage CaptureForBackup();

    /// <summary>Captures the committed state for a comparison with other nodes. Thread-safe.</summary>
    IStateDigest BeginDigest();

    /// <summary>Reports an error of a read that may indicate corruption. Thread-safe.</summary>
    void Suspect(SqliteException failure);

    /// <summary>Checks the whole database and records any corruption.</summary>
    void CheckIntegrity();

    /// <inheritdoc cref="CorruptionCheck.TakeRepair"/>
    string[]? TakeRepair();

    /// <summary>Closes the replica after its successor has taken over its directory and its queries.</summary>
    void Retire();
}
