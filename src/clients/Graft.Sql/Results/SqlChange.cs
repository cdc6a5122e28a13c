namespace Graft.Sqlite;

/// <summary>The result of a statement that returns no columns.</summary>
/// <param name="Item">The index, in the request, of the SQL text that contains the statement.</param>
/// <param name="RowsAffected">
/// The number of rows that the statement inserted, updated or deleted directly. Changes by triggers aren't counted.
/// </param>
/// <param name="LastRowId">
/// The rowid of the last row inserted so far in this request, or zero before the first insert.
/// </param>
internal sealed record SqlChange(int Item, long RowsAffected, long LastRowId) : SqlResult(Item);
