namespace Graft.Sqlite;

/// <summary>A query that is waiting for a reader.</summary>
/// <param name="asker">The principal that sent the query.</param>
/// <param name="isStream">Whether the result is streamed at the consumer's pace.</param>
/// <param name="number">The query's sequence number among all queries that have waited.</param>
internal sealed class WaitingQuery(QueryPrincipal asker, bool isStream, long number)
{
    internal QueryPrincipal Asker => asker;

    internal bool IsStream => isStream;

    internal long Number => number;

    internal TaskCompletionSource<(ReaderPool Pool, Reader Reader)> Completion { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}
