namespace Graft.Sqlite;

/// <content>
/// <c>DROP TABLE</c> without effects on other tables (docs/internals/sqlite.md, F4). If foreign keys are on while the
/// statement is compiled, SQLite adds a <c>DELETE</c> of all rows, which runs foreign key actions (sqlite3FkDropTable
/// in fkey.c).
/// </content>
internal sealed partial class EntryExecutor
{
    // The setting is read from the database, so that the writer, a transaction's fork and a replay all agree.
    private bool DropsWithoutCascade => session.Rules.DropsWithoutCascade && !session.ReadDropTableCascade();

    // A table rebuild creates the indexes of the new table last, perhaps in a later request. Until then, SQLite can't
    // check a foreign key that needs one of those indexes ("foreign key mismatch"). Rejecting this step would leave the
    // migration stuck after the DROP TABLE.
    private bool SkipsMismatchedKeys => _foreignKeys.MayBeRebuilding && DropsWithoutCascade;

    // Must be called before the first statement of the text is compiled.
    private void SuspendKeysIfRebuilding(ReadOnlySpan<byte> sql)
    {
        if (!session.Rules.DropsWithoutCascade || !session.EnforcesForeignKeys)
        {
            return;
        }

        if (_foreignKeys.IsOff)
        {
            _foreignKeys.MayBeRebuilding |=
                RebuildStatements.IsCreateTable(sql) || RebuildStatements.IsRenameTable(sql);
            return;
        }

        // A rebuild that renames the old table first relies on legacy_alter_table to leave references to that table
        // unchanged. SQLite does that only while foreign keys are off (renameTableFunc in alter.c).
        bool isDrop = RebuildStatements.IsDropTable(sql);
        if ((isDrop || (_modes.KeepsReferences && RebuildStatements.IsRenameTable(sql))) && DropsWithoutCascade)
        {
            // An account with limited permissions can't drop a table, and must not trigger a check of all tables.
            _foreignKeys.IsCountStale |= isDrop && _authorizer.Rights is null && session.HasOpenForeignKeys();
            _foreignKeys.SuspendForStatement();
        }
    }

    // Whether deferred violations prevent a commit. SQLite's counter still includes violations that disappeared with a
    // dropped table, because only the implicit DELETE would have subtracted them. In that case, check the rows instead.
    private bool HasDeferredViolations()
    {
        if (
            _foreignKeys.IsCountStale
            && session.HasOpenForeignKeys()
            && CountBrokenKeys(skipsMissingTables: true).Count == 0
            && Refusal is null
        )
        {
            // This resets the counter and expires all prepared statements, so the cache has to be cleared next.
            session.Connection.Execute("PRAGMA defer_foreign_keys=OFF");
            _schemaStale = true;
        }

        return session.HasOpenForeignKeys();
    }
}
