using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A result that is streamed in chunks.</summary>
/// <param name="Pieces">
/// The chunks, which can be enumerated only once. See <c>SqliteStateMachine.StreamAsync</c>.
/// </param>
/// <param name="Applied">The last log entry in the snapshot that the query read.</param>
public sealed record SqlStream(IAsyncEnumerable<SqlAnswer> Pieces, LogIndex Applied)
{
    /// <summary>
    /// Runs a query remotely through a <c>GraftClient</c> and streams the result, which is never held in memory in
    /// full, on either the client or the node. A small result needs no more calls than <c>GraftClient.QueryAsync</c>.
    /// </summary>
    /// <remarks>
    /// The node keeps the rest of a larger result until the last part is fetched, the enumerator is disposed, or no
    /// part has been requested for a minute. If the node fails in the meantime, the enumerator throws a
    /// <see cref="ReadFailedException"/>.
    /// </remarks>
    /// <param name="ask">
    /// Sends a query to a node, like <c>GraftClient.QueryAsync</c>. The delegate is called for each chunk, and may send
    /// the same query more than once.
    /// </param>
    /// <param name="query">
    /// The statements. A row or byte limit of <see cref="int.MaxValue"/> means unlimited. The query's <c>Asker</c> is
    /// ignored.
    /// </param>
    /// <param name="consistency">The read consistency. The default is linearizable.</param>
    /// <param name="cancellation">Cancels the wait for the first chunk.</param>
    /// <exception cref="ReadFailedException">No node could meet the requested consistency in time.</exception>
    /// <exception cref="QueryFailedException">The database couldn't be read.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public static async ValueTask<SqlStream> ReadAsync(
        Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> ask,
        SqlQuery query,
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(ask);
        ArgumentNullException.ThrowIfNull(query);
        QueryResult read = await ask(RemoteAnswer.EncodeRead(query), consistency, cancellation);
        return Of(RemoteAnswer.ReadAsync(ask, RemoteAnswer.ReadFirstPart(read.Answer)), read.Applied);
    }

    /// <summary>Creates a stream that never waits on its consumer's context.</summary>
    internal static SqlStream Of(IAsyncEnumerable<SqlAnswer> pieces, LogIndex applied) =>
        new(pieces is WholeAnswer ? pieces : CallerContext.DetachAsync(pieces), applied);
}
