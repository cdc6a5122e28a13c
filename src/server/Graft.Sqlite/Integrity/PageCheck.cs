namespace Graft.Sqlite;

/// <summary>Checks a database's free list, and that every page is accounted for.</summary>
/// <remarks>
/// SQLite's own check skips these steps if the first table in the in-memory schema is a view or a virtual table. Such a
/// table has root page 0, which SQLite interprets as a request to check only one table (sqlite3BtreeIntegrityCheck in
/// btree.c). So the check is repeated without those tables, in a transaction that is rolled back.
/// </remarks>
internal static class PageCheck
{
    private const string Check = "quick_check";

    // This deletes triggers too, because some are on views.
    private const string DeleteViews =
        "PRAGMA writable_schema=ON; DELETE FROM sqlite_master WHERE ifnull(rootpage, 0)=0; "
        + "PRAGMA writable_schema=RESET";

    /// <summary>Returns a problem that SQLite's full check missed on this connection; null if there is none.</summary>
    /// <param name="connection">The database, with no open transaction. The file is not modified.</param>
    /// <param name="rules">The active rule set.</param>
    /// <exception cref="SqliteException">The check could not be run.</exception>
    internal static string? FindMissed(SqliteConnection connection, SqlRules rules) =>
        ChecksAllPages(connection)
            ? null
            // Check the free list alone first: a corrupt free list may make the transaction fail with a less specific
            // error.
            : IntegrityCheck.Verdict(connection, $"{Check}(sqlite_master)", rules: rules).Fault
                ?? connection.WithSecond(second => FindWithoutViews(connection, second, rules));

    private static bool ChecksAllPages(SqliteConnection connection)
    {
        try
        {
            using SqliteStatement steps = connection.Prepare($"EXPLAIN PRAGMA {Check}");
            while (steps.StepOrThrow())
            {
                // Column p4 lists the root pages, for example [2,1].
                if (steps.Bytes(1).SequenceEqual("IntegrityCk"u8))
                {
                    return !steps.Bytes(5).StartsWith("[0,"u8);
                }
            }

            return false;
        }
        catch (SqliteException exception) when (ResultCode.Primary(exception.Code) == ResultCode.Error)
        {
            // A virtual table cannot be opened, so the tables were checked one at a time.
            return false;
        }
    }

    private static string? FindWithoutViews(SqliteConnection first, SqliteConnection second, SqlRules rules)
    {
        try
        {
            // Keep the changes in memory until they are rolled back.
            second.Execute("PRAGMA cache_spill=OFF");
            if (second.Scalar("PRAGMA journal_mode") != "wal")
            {
                second.Execute("PRAGMA journal_mode=MEMORY");
            }

            // On a read-only connection, BEGIN IMMEDIATE succeeds, and only the first write fails.
            second.Execute($"BEGIN IMMEDIATE; {DeleteViews}");
        }
        catch (SqliteException exception)
            when (ResultCode.Primary(exception.Code) is ResultCode.ReadOnly or ResultCode.Busy)
        {
            // The file is read-only or locked by another program, so check a copy.
            using SqliteConnection copy = first.OpenTemporary();
            DatabaseCopy.Copy(first, copy, CancellationToken.None);
            copy.Execute($"BEGIN; {DeleteViews}");
            return FindInTransaction(copy, rules);
        }

        try
        {
            return FindInTransaction(second, rules);
        }
        finally
        {
            // SQLite may already have rolled back after an error.
            if (!second.IsAutocommit)
            {
                second.Execute("ROLLBACK");
            }
        }
    }

    // SQLite checks the pages before any row, so an incomplete check has covered them.
    private static string? FindInTransaction(SqliteConnection connection, SqlRules rules) =>
        IntegrityCheck.Verdict(connection, Check, rules: rules).Fault;
}
