namespace Graft.Sqlite;

/// <summary>The error of a failed statement. Its changes are undone according to SQLite's usual rules.</summary>
/// <param name="Item">
/// The index, in the request, of the SQL text that contains the statement, or <see cref="OfRequest"/> if the error
/// concerns the whole request.
/// </param>
/// <param name="Code">SQLite's extended result code.</param>
/// <param name="Message">The error message, from SQLite or Graft. For a write, it is identical on every node.</param>
public sealed record SqlFailure(int Item, int Code, string Message) : SqlResult(Item)
{
    /// <summary>The value of <see cref="SqlResult.Item"/> when the whole request is rejected.</summary>
    public const int OfRequest = -1;

    /// <summary>
    /// Set if the statement's row count differed from the expected one, in which case nothing in the request was
    /// applied. Null for any other error.
    /// </summary>
    public SqlRowCountMismatch? RowCountMismatch { get; init; }
}
