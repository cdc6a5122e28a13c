namespace Graft.Sqlite;

/// <summary>A row that the recovery script skips without an error if another client has written it meanwhile.</summary>
/// <param name="Key">The row's key, for display.</param>
/// <param name="Query">
/// A query that counts the rows with the restored values. The text is raw (<see cref="RawText"/>).
/// </param>
/// <param name="IsInsert">Whether the undone write deleted the row instead of updating it.</param>
internal sealed record ConditionalRow(string Key, string Query, bool IsInsert);
