using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The response to a run of a command's statements that were sent together.</summary>
/// <param name="Statements">The statements.</param>
/// <param name="First">The response, or its first chunk.</param>
/// <param name="Rest">The remaining chunks, or null if there are none.</param>
internal sealed record AnswerPart(
    IReadOnlyList<SentStatement> Statements,
    SqlAnswer First,
    RemainingChunks? Rest = null
)
{
    /// <summary>
    /// Whether the statements include a write. If so, reading the response must no longer report cancellation.
    /// </summary>
    internal bool HasWritten { get; } = Statements.Any(static each => each.Bound.Text.Kind == StatementKind.Write);

    /// <summary>Reads the first chunk of a response.</summary>
    /// <exception cref="GraftException">The node that holds the response is unreachable.</exception>
    internal static async Task<AnswerPart> TakeAsync(IReadOnlyList<SentStatement> statements, SqlStream answer)
    {
        var unwanted = new CancellationTokenSource();
        IAsyncEnumerator<SqlAnswer> pieces = answer.Pieces.GetAsyncEnumerator(unwanted.Token);
        if (!await pieces.MoveNextAsync())
        {
            await pieces.DisposeAsync();
            unwanted.Dispose();
            return new AnswerPart(statements, new SqlAnswer([], 0, null));
        }

        // A short response has one chunk, and its enumerator completes synchronously.
        SqlAnswer first = pieces.Current;
        Task<bool> next = pieces.MoveNextAsync().AsTask();
        if (next.IsCompletedSuccessfully && !await next)
        {
            await pieces.DisposeAsync();
            unwanted.Dispose();
            return new AnswerPart(statements, first);
        }

        return new AnswerPart(statements, first, new RemainingChunks(pieces, next, unwanted));
    }

    /// <summary>Creates the exception for a failure in the response, identifying the failed statement.</summary>
    internal GraftSqlException ErrorOf(SqlFailure failure) =>
        failure.Item < 0
            ? FailureMap.Of(failure)
            : FailureMap.Of(failure, Statements[failure.Item].Bound.Index, Statements[failure.Item].Bound.Command);
}
