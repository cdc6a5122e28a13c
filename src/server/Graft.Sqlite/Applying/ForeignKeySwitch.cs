namespace Graft.Sqlite;

/// <summary>
/// Tracks whether foreign keys are enforced in the current entry. <c>PRAGMA foreign_keys=OFF</c> suspends them until
/// they are turned on again or the entry ends.
/// </summary>
/// <remarks>
/// Changing SQLite's setting expires all compiled statements, and the Go and Python drivers turn foreign keys off by
/// default. Under effects replication, the setting therefore stays off after an entry until <see cref="Settle"/>.
/// </remarks>
internal sealed class ForeignKeySwitch(WriterSession session)
{
    private bool _isOffForStatement;
    private bool _isOffInSqlite;

    /// <summary>Whether foreign keys are currently off.</summary>
    internal bool IsOff { get; private set; }

    /// <summary>Whether the entry has turned foreign keys off at any point.</summary>
    internal bool WasOff { get; private set; }

    /// <summary>Whether a statement has run while foreign keys were off.</summary>
    internal bool RanWithout { get; private set; }

    /// <summary>
    /// Whether the entry dropped a table while deferred violations were pending, so that SQLite's count of violations
    /// may be too high.
    /// </summary>
    internal bool IsCountStale { get; set; }

    /// <summary>Whether the entry created or renamed a table while foreign keys were off.</summary>
    internal bool MayBeRebuilding { get; set; }

    // The setting is read from the database, so that the writer, a transaction's fork and a replay all agree.
    internal bool DropsWithoutCascade => session.Rules.DropsWithoutCascade && !session.ReadDropTableCascade();

    // A table rebuild creates the indexes of the new table last, perhaps in a later request. Until then, SQLite can't
    // check a foreign key that needs one of those indexes ("foreign key mismatch"). Rejecting this step would leave the
    // migration stuck after the DROP TABLE.
    internal bool SkipsMismatchedKeys => MayBeRebuilding && DropsWithoutCascade;

    /// <summary>Resets the state for a new entry, with foreign keys on.</summary>
    internal void Begin()
    {
        IsOff = WasOff = RanWithout = IsCountStale = MayBeRebuilding = false;
        session.Hooks.Authorizer.Unchecked = null;
    }

    /// <summary>
    /// Turns foreign keys off until <see cref="EndStatement"/>. Unlike the pragma, this doesn't make the request atomic
    /// and causes no check at the end of the request.
    /// </summary>
    internal void SuspendForStatement()
    {
        _isOffForStatement = true;
        Configure(isOff: true);
    }

    /// <summary>
    /// Keeps <c>DROP TABLE</c> from affecting other tables (docs/internals/sqlite.md, F4). Must be called before the
    /// first statement of the text is compiled: if foreign keys are on at that time, SQLite adds a <c>DELETE</c> of all
    /// rows, which runs foreign key actions (sqlite3FkDropTable in fkey.c).
    /// </summary>
    internal void SuspendIfRebuilding(ReadOnlySpan<byte> sql, bool keepsReferences)
    {
        if (!session.Rules.DropsWithoutCascade || !session.EnforcesForeignKeys)
        {
            return;
        }

        if (IsOff)
        {
            MayBeRebuilding |= RebuildStatements.IsCreateTable(sql) || RebuildStatements.IsRenameTable(sql);
            return;
        }

        // A rebuild that renames the old table first relies on legacy_alter_table to leave references to that table
        // unchanged. SQLite does that only while foreign keys are off (renameTableFunc in alter.c).
        bool isDrop = RebuildStatements.IsDropTable(sql);
        if ((isDrop || (keepsReferences && RebuildStatements.IsRenameTable(sql))) && DropsWithoutCascade)
        {
            // An account with limited permissions can't drop a table, and must not trigger a check of all tables.
            IsCountStale |= isDrop && session.Hooks.Authorizer.Rights is null && session.HasOpenForeignKeys();
            SuspendForStatement();
        }
    }

    /// <summary>Reverts <see cref="SuspendForStatement"/>, if it was called.</summary>
    internal void EndStatement()
    {
        if (_isOffForStatement)
        {
            _isOffForStatement = false;
            Configure(isOff: false);
        }
    }

    /// <summary>Called before a statement runs.</summary>
    internal void BeginStatement() => RanWithout |= IsOff;

    /// <summary>Turns foreign keys off or on.</summary>
    internal void Set(bool isOff)
    {
        IsOff = isOff;
        WasOff |= isOff;
        if (isOff && session.Rules.ChecksAffectedKeys)
        {
            session.Hooks.Authorizer.Unchecked ??= new UncheckedWrites();
        }

        Configure(isOff);
    }

    /// <summary>Turns foreign keys back on if they are off.</summary>
    internal void Resume()
    {
        IsOff = false;

        // Graft writes only its own tables between entries, so the setting matters only if a key may reference one.
        if (!session.ReplicatesEffects || session.Names.MentionsInternalTables)
        {
            Settle();
        }
    }

    /// <summary>
    /// Makes SQLite's setting match <see cref="IsOff"/>. Call before a client's SQL, and before other commands.
    /// </summary>
    internal void Settle() => Configure(IsOff);

    private void Configure(bool isOff)
    {
        if (isOff == _isOffInSqlite)
        {
            return;
        }

        _isOffInSqlite = isOff;
        session.Connection.Library.Configure(session.Connection.Handle, WriterSession.EnableForeignKeys, isOff ? 0 : 1);

        // The change makes SQLite re-prepare all statements. A cached statement would take two more steps than a
        // freshly prepared one.
        session.Cache.Clear();
    }
}
