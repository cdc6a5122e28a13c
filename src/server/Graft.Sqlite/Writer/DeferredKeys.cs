namespace Graft.Sqlite;

/// <summary>Manages SQLite's counter of deferred foreign key violations, so that each entry starts with zero.</summary>
/// <remarks>
/// A database can contain orphan rows, from a loaded file or from a time when foreign keys were off. An entry that
/// repairs them can make the counter negative. SQLite then rejects the commit (sqlite3VdbeCheckFkDeferred in
/// vdbeaux.c), and misses a violation by a later entry.
/// </remarks>
internal sealed class DeferredKeys(WriterSession session)
{
    private bool _hasDeferredKeys;
    private bool _mayCount;

    /// <summary>Whether the cluster enforces foreign keys.</summary>
    internal bool AreEnforced { get; } = session.Connection.Scalar("PRAGMA foreign_keys") == "1";

    /// <summary>Checks whether the schema may have deferred foreign keys.</summary>
    internal void ScanSchema(IEnumerable<SchemaObject> objects)
    {
        _hasDeferredKeys = false;
        ScanCreated(objects);
    }

    /// <summary>Checks whether new objects may have deferred foreign keys.</summary>
    internal void ScanCreated(IEnumerable<SchemaObject> objects) =>
        _hasDeferredKeys |= AreEnforced && objects.Any(static one => SqlText.Contains(one.Sql, "deferr"u8));

    /// <summary>Called after a statement has changed rows.</summary>
    internal void RecordChange() => _mayCount |= _hasDeferredKeys;

    /// <summary>
    /// Resets the counter to zero if it may be negative. Call only while there is no known violation.
    /// </summary>
    internal void Restart()
    {
        if (_mayCount)
        {
            // Clear the cache: cached statements would be re-prepared, and take two more steps than fresh ones.
            _mayCount = false;
            session.Cache.Clear();
            session.Connection.Execute("PRAGMA defer_foreign_keys=OFF");
        }
    }

    /// <summary>Commits, even if the counter is negative.</summary>
    /// <exception cref="SqliteException">The commit failed.</exception>
    internal void Commit(SqliteStatement commit)
    {
        try
        {
            commit.Run();
        }
        catch (SqliteException exception)
            when (exception.Code == ResultCode.ConstraintForeignKey && !session.HasOpenForeignKeys())
        {
            _mayCount = true;
            Restart();
            commit.Run();
        }

        _mayCount = false;
    }

    /// <summary>Called after the transaction was rolled back.</summary>
    internal void Forget() => _mayCount = false;
}
