using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Executes a write whose response is larger than the log allows. It runs in a transaction of its own, where response
/// size is not limited.
/// </summary>
/// <param name="cluster">The client.</param>
/// <param name="options">The transaction options.</param>
/// <param name="timeout">The timeout for each of the transaction's calls.</param>
/// <param name="memory">The connection state to update.</param>
internal sealed class LongWrite(
    Cluster cluster,
    SqlTransactionOptions options,
    TimeSpan timeout,
    ConnectionMemory memory
)
{
    private const int AttemptsMax = 20;

    /// <summary>Executes the statements, retrying after a conflict.</summary>
    /// <exception cref="GraftException">The statements had no effect, or the outcome is unknown.</exception>
    internal async Task<AnswerPart> RunAsync(IReadOnlyList<SentStatement> statements, CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            SqlTransaction transaction = await cluster.BeginAsync(options, () => timeout, cancellation);
            await using SqlTransaction ending = transaction;
            try
            {
                return await RunAsync(transaction, statements, cancellation);
            }
            catch (TransactionConflictException) when (attempt < AttemptsMax)
            {
                // Another transaction committed first. Retry.
            }
        }
    }

    private async Task<AnswerPart> RunAsync(
        SqlTransaction transaction,
        IReadOnlyList<SentStatement> statements,
        CancellationToken cancellation
    )
    {
        SqlStatement[] texts = [.. statements.Select(static each => each.Statement)];
        if (texts.Any(static each => each.ExpectedRowCount is not null))
        {
            // A request with expected row counts rolls itself back on failure and cannot contain savepoints.
            SqlAnswer whole = await transaction.ExecuteAsync(new SqlRequest(texts), Session.ReadBytesMax, cancellation);
            if (whole.FirstFailure is null)
            {
                await transaction.CommitAsync(default, CancellationToken.None);
            }

            return new AnswerPart(statements, whole);
        }

        // An error may come long after the first chunk. To detect one, end the request with a savepoint, which exists
        // only if all statements succeeded.
        SqlStream answer = await transaction.StreamAsync(
            new SqlRequest([.. texts, AtomicCall.Begin]) { AllOrNothing = true },
            cancellation
        );
        SqlAnswer mark = await transaction.ExecuteAsync(
            new SqlRequest([ConnectionMemory.StateQuery, AtomicCall.End]),
            cancellation
        );
        if (mark.FirstFailure is null)
        {
            await transaction.CommitAsync(default, CancellationToken.None);
            memory.Record(mark, memory.TotalChanges);
            answer = answer with { Pieces = ReadCommittedAsync(answer.Pieces, CancellationToken.None) };
        }

        return await AnswerPart.TakeAsync([.. statements, MarkOf(statements[0])], answer);
    }

    /// <summary>
    /// Wraps the response of committed statements. If the rest of it is lost, the error shows that they must not be
    /// retried.
    /// </summary>
    internal static IAsyncEnumerable<SqlAnswer> ReadCommittedAsync(
        IAsyncEnumerable<SqlAnswer> pieces,
        CancellationToken cancellation
    ) =>
        AnswerPieces.OnFailureAsync(
            pieces,
            static lost => throw new UnknownOutcomeException(lost.Message, default) { IsAnswerLost = true },
            cancellation
        );

    // A placeholder for the savepoint statement, whose result is ignored.
    private static SentStatement MarkOf(SentStatement any) => any with { Bound = BoundStatement.Placeholder };
}
