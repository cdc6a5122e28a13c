namespace Graft.Sqlite;

/// <content>The counters and pragmas that a request starts with (docs/internals/sqlite.md, D5).</content>
internal sealed partial class EntryExecutor
{
    private readonly CarriedConnection _client = new(session);

    private bool IsQueryOnly => _client.Pragmas.HasFlag(PragmaFlags.QueryOnly);

    // Applies the connection state that a request or call carries.
    private void AdoptConnection(SqlItemReader items)
    {
        if (!session.CarriesConnections || !CanContinue())
        {
            return;
        }

        ConnectionState? state;
        try
        {
            state = ConnectionParameter.Read(items);
        }
        catch (SqlFormatException malformed)
        {
            // An exception would leave the changes of earlier calls in place.
            Refuse(ResultCode.Error, malformed.Message);
            return;
        }

        if (state is not null && _client.IsPresent)
        {
            _client.Continue(state);
            ApplyPragmas(state.Pragmas);
        }
        else if (state is not null && _ordinal == 0)
        {
            _client.Begin(state);
            if (state.HasTemporary && !TryRestore(state.Temporary!))
            {
                return;
            }

            _client.Show();
            _changes = (int)state.Changes;
            ApplyPragmas(state.Pragmas);
        }

        _tableRows.AreAccepted = _client.Pragmas.HasFlag(PragmaFlags.WritableSchema);
    }

    private void ApplyPragmas(PragmaFlags pragmas)
    {
        _modes.SetLegacyAlterTable(pragmas.HasFlag(PragmaFlags.LegacyAlterTable));
        _modes.SetRecursiveTriggers(pragmas.HasFlag(PragmaFlags.RecursiveTriggers));

        // Setting this pragma would make SQLite lose count of the violations so far.
        bool defers = pragmas.HasFlag(PragmaFlags.DeferForeignKeys);
        if ((defers || _sawPragma) && !session.HasOpenForeignKeys())
        {
            _sawPragma = true;
            session.Connection.Execute($"PRAGMA defer_foreign_keys={defers}");
        }

        if (pragmas.HasFlag(PragmaFlags.ForeignKeysOff) && !_calls.AreOpen)
        {
            BeginWithoutForeignKeys();
        }
    }

    private ConnectionState? ReportConnection(bool isCommitted)
    {
        _client.Set(
            PragmaFlags.DeferForeignKeys,
            _client.IsPresent
                && _sawPragma
                && _calls.AreOpen
                && session.Connection.Scalar("PRAGMA defer_foreign_keys") == "1"
        );
        return _client.Report(_changes, isCommitted);
    }

    private unsafe void BeginCounters()
    {
        if (_item > 0 || !session.Rules.TakesCounters)
        {
            return;
        }

        if (_binder.LastRowId is { } rowId)
        {
            session.Connection.Library.SetLastInsertRowId(session.Connection.Handle, rowId);
        }

        if (_binder.Changes is { } changes)
        {
            _changes = (int)Math.Clamp(changes, 0, int.MaxValue);
        }
    }

    // Whether the statement sets changes(). Other statements leave the count unchanged.
    private static bool Counts(SqliteStatement statement, StatementTraits traits) =>
        !statement.IsReadOnly
        && (traits & (StatementTraits.ChangesRows | StatementTraits.ChangesSchema | StatementTraits.Analyzes))
            == StatementTraits.ChangesRows;

    // A virtual table's inner statements, which a savepoint can trigger, also affect changes().
    private bool ShowChanges()
    {
        bool isNeeded = session.Changes != _changes;
        if (isNeeded)
        {
            session.ResetChanges();
        }

        session.Hooks.ShowChanges(isNeeded ? _changes : 0);
        return isNeeded;
    }
}
