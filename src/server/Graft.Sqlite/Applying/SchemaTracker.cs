namespace Graft.Sqlite;

/// <summary>
/// Keeps the session's schema information and statistics current across an entry's schema changes and rollbacks, and
/// rejects a schema that breaks a limit.
/// </summary>
internal sealed class SchemaTracker(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget
)
{
    /// <summary>Whether the session's schema information must be reloaded before the next statement.</summary>
    internal bool IsStale { get; set; }

    private bool HasNewIndexOptions => session.Rules.ResetsIndexOptions && session.Hooks.Settings.MayHaveChanged;

    // A cached statement that detects a schema change takes two more steps than a freshly prepared one.
    internal void Refresh()
    {
        if (IsStale)
        {
            IsStale = false;
            session.ReloadSchema();
            if (session.Costs.Worst > SqlRequest.StepBudgetMax)
            {
                outcome.Refuse(ResultCode.Error, session.Errors.ViewTooExpensive);
            }
            else if (session.Temporary.FindHiddenVirtualTable(session.Names.Objects) is { } name)
            {
                outcome.Refuse(ResultCode.Authorization, SqlErrors.TemporaryHidesVirtual(name));
            }
        }
    }

    // After a change, SQLite's in-memory schema may differ from a freshly loaded one, which another node may have.
    internal void FollowChanges()
    {
        const StatementTraits Relevant = StatementTraits.ChangesSchema | StatementTraits.WritesStatistics;
        if (!Planted.StatisticsOutliveRollback && (IsStale || HasNewIndexOptions || (progress.Traits & Relevant) != 0))
        {
            session.ReloadStatistics();
        }
    }

    internal void Undo(Savepoint savepoint)
    {
        savepoint.Undo();
        IsStale |= session.SchemaChanged;
    }

    // A partial rollback of a transaction that changed the schema makes SQLite reload the schema. Another entry in the
    // batch may have made the change, so always charge for the reload.
    internal void UndoWithin(Savepoint savepoint)
    {
        Undo(savepoint);
        FollowUndone();
    }

    internal void FollowUndone()
    {
        // The schema reload after a partial rollback includes the statistics. Statistics that this entry wrote must be
        // visible on all nodes or on none.
        if (progress.AllTraits.HasFlag(StatementTraits.WritesStatistics))
        {
            session.ReloadStatistics();
        }

        // A reload changes the schema size that is charged, so one that depends on the connection's state comes later.
        budget.PayForReload();

        // Even a failed ALTER TABLE or CREATE INDEX raises the row estimates in memory (sqlite3DefaultRowEst in
        // build.c). The rollback resets them only if the transaction changed the schema, which depends on the batch.
        const StatementTraits Relevant = StatementTraits.ChangesSchema | StatementTraits.WritesStatistics;
        bool hasNewEstimates = (progress.AllTraits & Relevant) == StatementTraits.ChangesSchema;
        if ((session.Rules.ResetsEstimatesOnRollback && hasNewEstimates) || HasNewIndexOptions)
        {
            session.ReloadStatistics();
        }
    }

    internal void Validate()
    {
        if (session.Hooks.SawAutomerge)
        {
            outcome.Refuse(ResultCode.Error, session.Errors.Automerge);
        }
        else if (progress.Traits.HasFlag(StatementTraits.ChangesSchema) && session.HasTooManyObjects())
        {
            outcome.Refuse(ResultCode.Error, session.Errors.TooManyObjects);
        }
        else if (progress.Traits.HasFlag(StatementTraits.ChangesSchema) && HasCostlyView())
        {
            outcome.Refuse(ResultCode.Error, session.Errors.ViewTooExpensive);
        }
        else if (progress.Traits.HasFlag(StatementTraits.Alters) && session.HasReservedNameConflict())
        {
            outcome.Refuse(ResultCode.Authorization, session.Errors.NotApplied(session.Errors.ReservedName));
        }
        else if (progress.Traits.HasFlag(StatementTraits.ChangesSchema) && session.FindKeyToOwnTable() is { } reason)
        {
            outcome.Refuse(ResultCode.Authorization, session.Errors.NotApplied(reason));
        }
    }

    private bool HasCostlyView()
    {
        Refresh();
        return outcome.Refusal is not null && session.Costs.Worst > SqlRequest.StepBudgetMax;
    }
}
