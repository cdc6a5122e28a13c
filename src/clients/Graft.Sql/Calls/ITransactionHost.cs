using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The implementation of an open transaction, on this node or on a remote one.</summary>
internal interface ITransactionHost
{
    /// <inheritdoc cref="SqlTransaction.Id"/>
    ulong Id { get; }

    /// <inheritdoc cref="SqlTransaction.BeganAt"/>
    LogIndex BeganAt { get; }

    /// <inheritdoc cref="SqlTransaction.IsOpen"/>
    bool IsOpen { get; }

    /// <summary>The reason the transaction was aborted; null if it is open or the caller ended it.</summary>
    SqlFailure? WhyBroken { get; }

    /// <inheritdoc cref="SqlTransaction.CommitAnswer"/>
    SqlAnswer? CommitAnswer { get; }

    /// <summary>Limits later statements' wait for the write lock. Null restores the transaction's own limit.</summary>
    void SetLockTimeout(TimeSpan? timeout);

    /// <inheritdoc cref="SqlTransaction.ExecuteAsync(SqlRequest, int, CancellationToken)"/>
    ValueTask<SqlAnswer> ExecuteAsync(SqlRequest request, int answerBytesMax, CancellationToken cancellation);

    /// <inheritdoc cref="SqlTransaction.StreamAsync"/>
    ValueTask<IAsyncEnumerable<SqlAnswer>> StreamAsync(SqlRequest request, CancellationToken cancellation);

    /// <inheritdoc cref="SqlTransaction.CommitAsync"/>
    /// <returns>The commit's log index, or null if the transaction wrote nothing.</returns>
    ValueTask<LogIndex?> CommitAsync(WriteOptions options, CancellationToken cancellation);

    /// <summary>Rolls back the transaction if it is open.</summary>
    ValueTask RollbackAsync();
}
