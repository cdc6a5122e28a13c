using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The response to consecutive statements of a command that were sent in one request.</summary>
/// <param name="Statements">The statements.</param>
/// <param name="First">The whole response, or the first chunk of a large one.</param>
/// <param name="Rest">The remaining chunks, or null if there are none.</param>
internal sealed record AnswerPart(
    IReadOnlyList<BoundStatement> Statements,
    SqlAnswer First,
    RemainingChunks? Rest = null
)
{
    /// <summary>
    /// Whether the statements include a write. If so, reading the response must not report cancellation, because
    /// callers assume that a canceled command had no effect.
    /// </summary>
    internal bool HasWritten { get; } = Statements.Any(static each => each.Text.Info.Kind == StatementKind.Write);

    /// <summary>Creates the exception for a failure in the response, identifying the failed statement.</summary>
    internal GraftSqlException ErrorOf(SqlFailure failure) =>
        failure.Item < 0
            ? FailureMap.Of(failure)
            : FailureMap.Of(failure, Statements[failure.Item].Index, Statements[failure.Item].Command);
}
