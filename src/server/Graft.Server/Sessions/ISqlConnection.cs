using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A connection that behaves like an application's connection to a SQLite file: statements autocommit until
/// <c>BEGIN</c>.
/// </summary>
/// <remarks>Supports one call at a time.</remarks>
internal interface ISqlConnection : IAsyncDisposable
{
    /// <summary>Whether no transaction is open.</summary>
    bool IsAutocommit { get; }

    /// <inheritdoc cref="SqlConnection.IsAborted"/>
    bool IsAborted { get; }

    /// <summary>Whether the connection has temporary objects from earlier requests.</summary>
    bool HasTemporary => false;

    /// <summary>
    /// Whether the connection closes after the next call, which may therefore abandon temporary objects.
    /// </summary>
    bool IsClosing { get; set; }

    /// <summary>
    /// Whether the connection may close after the next call, which therefore must not commit an unused temporary copy.
    /// </summary>
    bool MayClose { get; set; }

    /// <summary>
    /// The state with which another connection, on any node, can replace this one. Null if a transaction is open or a
    /// temporary object exists.
    /// </summary>
    PortableState? Portable => null;

    /// <summary>Takes over the state of another connection. Must be called before any statement runs.</summary>
    void ResumeFrom(PortableState state) { }

    /// <summary>Runs statements in order, stopping at the first error.</summary>
    /// <param name="statements">
    /// Any SQLite statements, including <c>BEGIN</c>, <c>COMMIT</c>, <c>ROLLBACK</c> and savepoints. One SQL text may
    /// contain several statements.
    /// </param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>Their results. The last may be a <see cref="SqlFailure"/>.</returns>
    ValueTask<SqlAnswer> ExecuteAsync(IReadOnlyList<SqlStatement> statements, CancellationToken cancellation);

    /// <summary>Runs statements as one non-interactive transaction, which never conflicts with others.</summary>
    /// <param name="statements">The statements, without <c>BEGIN</c> and <c>COMMIT</c>.</param>
    /// <param name="mode">The mode of <c>BEGIN</c>. A read-only transaction must contain only queries.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>
    /// Their results, or a refusal if no statement is known to be the cause. After an error, none of them took effect.
    /// </returns>
    /// <exception cref="InvalidOperationException">A transaction is open.</exception>
    ValueTask<SqlAnswer> ExecuteAsOneAsync(
        IReadOnlyList<SqlStatement> statements,
        TransactionMode mode,
        CancellationToken cancellation
    );

    /// <summary>Runs one statement and streams a result of any size without buffering the whole result.</summary>
    /// <param name="statement">Any statement that <see cref="ExecuteAsync"/> accepts.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>
    /// The result. A large one arrives in chunks with the same columns, which may be followed by a
    /// <see cref="SqlFailure"/>.
    /// </returns>
    IAsyncEnumerable<SqlResult> StreamAsync(SqlStatement statement, CancellationToken cancellation);
}
