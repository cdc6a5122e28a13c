namespace Graft.Sqlite;

/// <summary>A row of the table of changes, without its records (docs/internals/row-changes.md).</summary>
/// <param name="Position">The row's key. The last row of a transaction has the transaction's position.</param>
/// <param name="Total">The size of this row and all earlier ones, including deleted rows.</param>
/// <param name="Time">The transaction's time, in Unix milliseconds.</param>
/// <param name="Execution">The execution that wrote the row.</param>
/// <param name="Remaining">The transaction's position minus the row's.</param>
internal readonly record struct ChangeRow(long Position, long Total, long Time, ExecutionId Execution, long Remaining)
{
    /// <summary>Selects the columns that <see cref="Of"/> reads, and the records as the last one.</summary>
    internal const string Select =
        "SELECT position, total, time, term, number, remaining, records FROM main._graft_change";

    internal const int RecordsColumn = 6;

    internal static ChangeRow Of(SqliteStatement row) =>
        new(
            row.Integer(0),
            row.Integer(1),
            row.Integer(2),
            new ExecutionId(unchecked((ulong)row.Integer(3)), unchecked((ulong)row.Integer(4))),
            row.Integer(5)
        );

    /// <summary>Reads the oldest row, and the time of the next row if there is one.</summary>
    internal static (ChangeRow Floor, long? OldestTime) ReadOldest(SqliteConnection connection)
    {
        using SqliteStatement read = connection.Prepare($"{Select} ORDER BY position LIMIT 2");
        return (First(read), read.StepOrThrow() ? read.Integer(2) : null);
    }

    /// <summary>Returns whether a stream from before the oldest row starts with a reset instead of failing.</summary>
    internal static bool StartsWithReset(SqliteConnection connection) =>
        connection.Scalar("SELECT records IS NOT NULL FROM main._graft_change ORDER BY position LIMIT 1") is "1";

    internal static ChangeRow ReadNewest(SqliteConnection connection)
    {
        using SqliteStatement read = connection.Prepare($"{Select} ORDER BY position DESC LIMIT 1");
        return First(read);
    }

    /// <summary>Reads the first row of a query over the whole table, which is never empty.</summary>
    internal static ChangeRow First(SqliteStatement read) =>
        read.StepOrThrow() ? Of(read) : throw new SqliteException(ResultCode.Corrupt, "the table of changes is empty");
}
