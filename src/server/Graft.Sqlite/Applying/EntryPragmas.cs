namespace Graft.Sqlite;

/// <summary>Applies the pragmas that last for the rest of a request, and resets them at its end.</summary>
/// <remarks>
/// <c>PRAGMA foreign_keys=OFF</c> is the usual first step of a migration that recreates a table. With foreign keys
/// enforced, SQLite's <c>DROP TABLE</c> runs foreign key actions, which can delete the rows that reference the old
/// table.
/// </remarks>
internal sealed class EntryPragmas(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    CarriedConnection client,
    StatementModes modes,
    ForeignKeySwitch foreignKeys,
    ForeignKeyCheck keyCheck,
    VirtualTableRows tableRows,
    EmulatedTransaction transaction
)
{
    /// <summary>Runs a pragma statement that has the trait <see cref="StatementTraits.Switch"/>.</summary>
    internal void Switch()
    {
        // Pragmas are never cached, so this statement is the last one that the authorizer has seen.
        (PragmaFlags flag, bool isSet) = session.Hooks.Authorizer.Switched;
        if (flag == PragmaFlags.ForeignKeysOff)
        {
            SwitchForeignKeys(isOff: isSet);
            return;
        }

        if (flag != PragmaFlags.WritableSchema)
        {
            modes.Set(isSet ? modes.Current | flag : modes.Current & ~flag);
        }
        else if (isSet)
        {
            tableRows.AreAccepted = true;
        }
        else
        {
            tableRows.AddToSchema();
        }

        client.Set(flag, isSet);
        outcome.WriteChange(0);
    }

    /// <summary>Applies the pragmas that a client's connection carries.</summary>
    internal void Apply(PragmaFlags pragmas)
    {
        modes.Set(pragmas);
        transaction.SetDeferral(pragmas.HasFlag(PragmaFlags.DeferForeignKeys));
        if (pragmas.HasFlag(PragmaFlags.ForeignKeysOff) && !progress.IsInteractive)
        {
            BeginWithoutForeignKeys();
        }
    }

    /// <summary>Applies the connection's <c>PRAGMA writable_schema</c>, which every call starts without.</summary>
    internal void RestoreWritableSchema() => tableRows.AreAccepted = client.Pragmas.HasFlag(PragmaFlags.WritableSchema);

    internal void BeginWithoutForeignKeys()
    {
        if (!session.EnforcesForeignKeys)
        {
            return;
        }

        // The check at commit would reveal referencing rows in tables that the account may not read.
        if (session.Hooks.Authorizer.Rights is { } rights)
        {
            outcome.Refuse(ResultCode.Authorization, rights.SchemaChangeError());
            return;
        }

        keyCheck.RecordBrokenBefore();
        foreignKeys.Set(isOff: true);
    }

    // Rejects a request that contains only the pragma: the client expects the connection to retain the setting, which
    // ends with the request.
    internal void CheckRecursiveTriggers(SqlAnswerMark start)
    {
        if (
            modes.TriggersRecurse
            && progress.Ordinal == 1
            && !progress.IsInteractive
            && !client.IsPresent
            && outcome.CanContinue()
        )
        {
            outcome.Answer.RollBack(start);
            outcome.Fail(ResultCode.Authorization, session.Errors.RecursiveTriggersPragmaAlone);
        }
    }

    // Fails a request that has violated foreign keys while they were off, or that contains only the pragma.
    internal void CheckForeignKeys(SqlAnswerMark start)
    {
        if (!foreignKeys.WasOff || !outcome.CanContinue())
        {
            return;
        }

        if (!foreignKeys.RanWithout)
        {
            if (progress.Ordinal == 1 && !client.IsPresent)
            {
                outcome.Answer.RollBack(start);
                outcome.Fail(ResultCode.Authorization, session.Errors.ForeignKeysPragmaAlone);
            }

            return;
        }

        if (keyCheck.FindNewViolations() is { } violations)
        {
            outcome.Fail(ResultCode.ConstraintForeignKey, violations);
        }
    }

    internal void Reset()
    {
        foreignKeys.Resume();
        modes.Set(PragmaFlags.None);
        tableRows.AreAccepted = false;
        tableRows.Clear();
    }

    private void SwitchForeignKeys(bool isOff)
    {
        // In an interactive transaction the pragma is a no-op, as in any SQLite transaction
        // (https://sqlite.org/pragma.html#pragma_foreign_keys).
        if (progress.IsInteractive)
        {
            outcome.WriteChange(0);
            return;
        }

        if (!session.EnforcesForeignKeys && !isOff && !session.Rules.AcceptsForeignKeysOn)
        {
            outcome.Fail(ResultCode.Error, session.Errors.ForeignKeysDisabled);
            return;
        }

        if (session.EnforcesForeignKeys && isOff != foreignKeys.IsOff)
        {
            if (isOff && !foreignKeys.WasOff)
            {
                keyCheck.RecordBrokenBefore();
            }

            foreignKeys.Set(isOff);
            client.Set(PragmaFlags.ForeignKeysOff, isOff);
        }

        outcome.WriteChange(0);
    }
}
