namespace Graft.Sqlite;

/// <summary>A run of consecutive rowids assigned during one call of a transaction.</summary>
/// <param name="Table">The table.</param>
/// <param name="First">
/// The first rowid, or <see cref="ChosenBySqlite"/> if the rows were assigned none or weren't inserted.
/// </param>
/// <param name="Count">The number of rowids.</param>
internal readonly record struct IdRun(string Table, long First, long Count)
{
    /// <summary>
    /// Lets SQLite choose the rowid when the call is rerun, because the client never saw a rowid for the row.
    /// </summary>
    internal const long ChosenBySqlite = 0;
}
