namespace Graft.Sqlite;

/// <summary>
/// Allocates rowids for an open transaction. Dispose the allocator once the transaction's outcome is known.
/// </summary>
internal interface IRowIds : IDisposable
{
    /// <summary>Returns whether <see cref="Next"/> chooses a table's rowids. Otherwise SQLite does.</summary>
    bool Chooses(string table);

    /// <summary>Allocates the next rowid for a table.</summary>
    /// <param name="table">The table.</param>
    /// <param name="highest">The highest rowid that the transaction sees in the table.</param>
    long Next(string table, long highest);

    /// <summary>Records an inserted row, so that optimistic transactions avoid a rowid that SQLite chose.</summary>
    void Record(string table, long rowId);
}
