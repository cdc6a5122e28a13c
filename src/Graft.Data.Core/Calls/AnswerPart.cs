using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The response to consecutive statements of a command that were sent in one request.</summary>
/// <param name="Statements">The statements.</param>
/// <param name="First">The whole response, or the first chunk of a large one.</param>
/// <param name="Rest">The remaining chunks, or null if there are none.</param>
internal sealed record AnswerPart(
    IReadOnlyList<SentStatement> Statements,
    SqlAnswer First,
    RemainingChunks? Rest = null
)
{
    /// <summary>
    /// Whether the statements include a write. If so, reading the response must not report cancellation, because
    /// callers assume that a canceled command had no effect.
    /// </summary>
    internal bool HasWritten { get; } = Statements.Any(static each => each.Bound.Text.Kind == StatementKind.Write);

    /// <summary>Reads the first chunk of a response.</summary>
    /// <exception cref="GraftException">The node that holds the response is unreachable.</exception>
    internal static async Task<AnswerPart> TakeAsync(IReadOnlyList<SentStatement> statements, SqlStream response)
    {
        var fetchCancellation = new CancellationTokenSource();
        IAsyncEnumerator<SqlAnswer> chunks = response.Pieces.GetAsyncEnumerator(fetchCancellation.Token);
        if (!await chunks.MoveNextAsync())
        {
            await chunks.DisposeAsync();
            fetchCancellation.Dispose();
            return new AnswerPart(statements, new SqlAnswer([], 0, null));
        }

        // A short response has one chunk, and its enumerator completes synchronously.
        SqlAnswer first = chunks.Current;
        Task<bool> next = chunks.MoveNextAsync().AsTask();
        if (next.IsCompletedSuccessfully && !await next)
        {
            await chunks.DisposeAsync();
            fetchCancellation.Dispose();
            return new AnswerPart(statements, first);
        }

        return new AnswerPart(statements, first, new RemainingChunks(chunks, next, fetchCancellation));
    }

    /// <summary>Creates the exception for a failure in the response, identifying the failed statement.</summary>
    internal GraftSqlException ErrorOf(SqlFailure failure) =>
        failure.Item < 0
            ? FailureMap.Of(failure)
            : FailureMap.Of(failure, Statements[failure.Item].Bound.Index, Statements[failure.Item].Bound.Command);
}
