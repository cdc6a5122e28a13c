namespace Graft.Sqlite;

/// <summary>The messages that rule set 5 rewords (<see cref="SqlRules.ExplainsResultLimit"/>).</summary>
internal sealed class FifthSqlErrors : SqlErrors
{
    internal static FifthSqlErrors Instance { get; } = new();

    // Most clients can't change this limit, and no client can raise it above 1 MiB for a single write.
    internal override string ResultTooLarge(int bytes) =>
        $"the result would exceed {bytes} bytes; "
        + (
            bytes <= SqlFormat.CommandAnswerBytesMax
                ? "send fewer statements or rows at a time, or return only keys and read the rows with a query"
                : "return fewer rows or columns from each statement"
        )
        + ". Nothing was applied";
}
