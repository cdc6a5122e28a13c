namespace Graft.Sqlite;

/// <summary>Error messages that only queries return. They are not replicated.</summary>
internal static class QueryErrors
{
    internal const string NotRun = "the query was not run because an earlier query in the request exceeded a limit";

    internal const string BlockedCheckpoint =
        "the query was aborted because it blocked the WAL checkpoint; read in smaller batches, or from a backup";

    internal const string OldVersion =
        "the query was aborted because too much was written since it began; read in smaller batches, or from a backup";

    internal const string Closing = "the query was aborted because the node is stopping; retry it on another node";

    internal const string Preempted =
        "the query was aborted because other queries were waiting, and this user or address had the most queries "
        + "running; retry with fewer concurrent queries";

    internal const string TemporarySpaceExceeded =
        "the query needs more temporary disk space than is available for sorting, grouping and intermediate "
        + "results; select fewer rows or columns, or add an index that provides the order";

    internal const string ReadOnly = "a query can't modify the database; send the statement as a write";

    internal const string TooExpensive =
        "the query is too expensive: its views and common table expressions expand to millions of tokens, or are "
        + "nested more than 1,000 levels deep; split it into simpler queries";
}
