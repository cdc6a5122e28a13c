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
    /// <summary>Runs a pragma statement that has one of the traits in <see cref="StatementTraits.Switch"/>.</summary>
    internal void Switch(StatementTraits traits)
    {
        if ((traits & (StatementTraits.SuspendsForeignKeys | StatementTraits.ResumesForeignKeys)) != 0)
        {
            SwitchForeignKeys(traits.HasFlag(StatementTraits.SuspendsForeignKeys));
            return;
        }

        if ((traits & (StatementTraits.KeepsReferences | StatementTraits.FollowsReferences)) != 0)
        {
            modes.SetLegacyAlterTable(traits.HasFlag(StatementTraits.KeepsReferences));
            client.Set(PragmaFlags.LegacyAlterTable, modes.KeepsReferences);
        }
        else if ((traits & (StatementTraits.TriggersRecurse | StatementTraits.TriggersRunOnce)) != 0)
        {
            modes.SetRecursiveTriggers(traits.HasFlag(StatementTraits.TriggersRecurse));
            client.Set(PragmaFlags.RecursiveTriggers, modes.TriggersRecurse);
        }
        else if (traits.HasFlag(StatementTraits.OpensSchema))
        {
            tableRows.AreAccepted = true;
            client.Set(PragmaFlags.WritableSchema, isOn: true);
        }
        else
        {
            tableRows.AddToSchema();
            client.Set(PragmaFlags.WritableSchema, isOn: false);
        }

        outcome.WriteChange(0);
    }

    /// <summary>Applies the pragmas that a client's connection carries.</summary>
    internal void Apply(PragmaFlags pragmas)
    {
        modes.SetLegacyAlterTable(pragmas.HasFlag(PragmaFlags.LegacyAlterTable));
        modes.SetRecursiveTriggers(pragmas.HasFlag(PragmaFlags.RecursiveTriggers));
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
        modes.SetLegacyAlterTable(isOn: false);
        modes.SetRecursiveTriggers(isOn: false);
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
