namespace Graft.Sqlite;

/// <summary>The errors for work that didn't fit into this node's memory budget.</summary>
internal static class MemoryErrors
{
    /// <summary>The remedies for every kind of request. A retry isn't one, because the work may never fit.</summary>
    internal const string Advice = "run fewer large requests at a time, or give the node more memory (--memory)";

    internal const string Load =
        "checking the database needs more memory than is available; drop generated columns and indexes that compute "
        + $"large values, {Advice}";

    internal const string Backup = $"the backup needs more memory than is available; {Advice}";

    internal const string Undo =
        "the preview needs more memory than is available; run graft archive undo with --dry-run on another machine, "
        + Advice;

    internal static SqlFailure Query { get; } =
        Of($"the query needs more memory than is available; select or aggregate less data at a time, {Advice}");

    internal static SqlFailure Write { get; } =
        Of(
            "the write needs more memory than is available on the leader; use smaller values or shorter statements, "
                + $"{Advice}. Nothing was applied"
        );

    internal static SqlFailure Transaction { get; } =
        Of(
            "the statement needs more memory than is available; use smaller values or shorter statements, "
                + $"{Advice}. The transaction was rolled back"
        );

    private static SqlFailure Of(string message) => new(SqlFailure.OfRequest, ResultCode.TooBig, message);
}
