namespace Graft.Sqlite;

/// <summary>
/// Makes FTS5 indexes reload their configuration version from the database. A connection caches that version, even from
/// a change that was rolled back, whereas a new connection has no cached version yet. <c>'rebuild'</c> and
/// <c>'delete-all'</c> write the cached version (sqlite3Fts5IndexReinit in SQLite's fts5_index.c), so rows would differ
/// between nodes.
/// </summary>
internal sealed class IndexSettings
{
    /// <summary>
    /// Whether the connection is new, or has rolled something back since the last <see cref="Reload"/>.
    /// </summary>
    internal bool AreStale { get; set; } = true;

    /// <summary>
    /// Whether an index may have changed an option. After a rollback, the index keeps <c>rank</c>,
    /// <c>secure-delete</c> and <c>insttoken</c> unless the database has another value (sqlite3Fts5ConfigLoad in
    /// fts5_config.c). Only a new connection or a reload of the schema restores the defaults.
    /// </summary>
    /// <remarks>
    /// Set when the index compiles its statement for that change, which it does once per loaded schema. Cleared
    /// when the session makes SQLite discard the schema.
    /// </remarks>
    internal bool MayHaveChanged { get; set; }

    /// <summary>Runs a search on each index, which forces the index to reload the version.</summary>
    /// <param name="connection">The writer connection.</param>
    /// <param name="tables">The FTS5 indexes.</param>
    internal void Reload(SqliteConnection connection, IEnumerable<string> tables)
    {
        AreStale = false;
        foreach (string table in tables)
        {
            string name = TableShape.Quoted(table);
            byte[] search = NameText.Bytes($"SELECT 1 FROM {name} WHERE {name} MATCH 'a'");

            // Ignore errors: an index that cannot be searched reports them when a client uses it.
            if (connection.TryPrepare(search, keep: false, out SqliteStatement? statement, out _) == ResultCode.Ok)
            {
                statement?.Step();
            }

            statement?.Dispose();
        }
    }
}
