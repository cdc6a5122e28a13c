using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Executes a write whose response is larger than the log allows. The write runs in a separate interactive transaction,
/// which streams a response of any size. With expected row counts, the limit is <see cref="Session.ReadBytesMax"/>.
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
    internal async Task<AnswerPart> RunAsync(
        IReadOnlyList<SentStatement> statements,
        IReadOnlyList<SqlStatement> texts,
        CancellationToken cancellation
    )
    {
        for (int attempt = 1; ; attempt++)
        {
            SqlTransaction transaction = await cluster.BeginAsync(options, () => timeout, cancellation);
            await using SqlTransaction ending = transaction;
            try
            {
                return await RunAsync(transaction, statements, texts, cancellation);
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
        IReadOnlyList<SqlStatement> texts,
        CancellationToken cancellation
    )
    {
        if (texts.Any(static each => each.ExpectedRowCount is not null))
        {
            // A request with expected row counts is rolled back automatically on failure, and cannot contain
            // savepoints.
            SqlAnswer whole = await transaction.ExecuteAsync(new SqlRequest(texts), Session.ReadBytesMax, cancellation);
            if (whole.FirstFailure is null)
            {
                await transaction.CommitAsync(default, CancellationToken.None);
            }

            return new AnswerPart(statements, whole);
        }

        // An error may come long after the first chunk. To detect errors early, end the request with a savepoint, which
        // exists only if all statements succeeded.
        SqlStream response = await transaction.StreamAsync(
            new SqlRequest([.. texts, AtomicCall.Begin]) { AllOrNothing = true },
            cancellation
        );
        SqlAnswer savepointCheck = await transaction.ExecuteAsync(
            new SqlRequest([ConnectionMemory.StateQuery, AtomicCall.End]),
            cancellation
        );
        if (savepointCheck.FirstFailure is null)
        {
            await transaction.CommitAsync(default, CancellationToken.None);
            memory.Record(savepointCheck, memory.TotalChanges);
            response = response with { Pieces = ReadCommittedAsync(response.Pieces, CancellationToken.None) };
        }

        return await AnswerPart.TakeAsync([.. statements, MarkOf(statements[0])], response);
    }

    /// <summary>
    /// Wraps the response of committed statements. If later chunks are lost, the exception indicates that the
    /// statements were applied and must not be retried.
    /// </summary>
    internal static IAsyncEnumerable<SqlAnswer> ReadCommittedAsync(
        IAsyncEnumerable<SqlAnswer> chunks,
        CancellationToken cancellation
    ) =>
        ResponseChunks.OnFailureAsync(
            chunks,
            static exception => throw new UnknownOutcomeException(exception.Message, default) { IsAnswerLost = true },
            cancellation
        );

    // A placeholder for the savepoint statement, whose result is ignored.
    private static SentStatement MarkOf(SentStatement any) => any with { Bound = BoundStatement.Placeholder };
}
