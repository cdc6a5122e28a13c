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
    private const StatementTraits ChangesExisting =
        StatementTraits.Alters
        | StatementTraits.DropsTree
        | StatementTraits.WritesStatistics
        | StatementTraits.TouchesVirtual
        | StatementTraits.RollsBack
        | StatementTraits.RollsBackTo;

    // Whether the schema information is stale only because it lacks new objects.
    private bool _hasOnlyNewObjects;

    /// <summary>Whether the session's schema information must be reloaded before the next statement.</summary>
    internal bool IsStale
    {
        get;
        set => (field, _hasOnlyNewObjects) = (value, false);
    }

    private bool HasNewIndexOptions => session.Rules.ResetsIndexOptions && session.Hooks.Settings.MayHaveChanged;

    // SQLite parses the stored definition of a new object, as it does when it loads the schema (OP_ParseSchema in
    // vdbe.c). Parsing all other definitions again would make the time for a series of them quadratic.
    private bool HasOnlyCreated =>
        session.ReplicatesEffects && !session.Temporary.IsUsed && (progress.AllTraits & ChangesExisting) == 0;

    /// <summary>Called after a statement that may have changed the schema.</summary>
    internal void RecordChange(bool isCreation)
    {
        bool hasOnlyNewObjects = isCreation && !IsStale && session.ReplicatesEffects;
        IsStale = true;
        _hasOnlyNewObjects = hasOnlyNewObjects;
    }

    // A cached statement that detects a schema change takes two more steps than a freshly prepared one.
    internal void Refresh()
    {
        if (IsStale)
        {
            bool hasOnlyNewObjects = _hasOnlyNewObjects;
            IsStale = false;
            if (hasOnlyNewObjects)
            {
                session.LoadCreated();
            }
            else
            {
                session.ReloadSchema();
            }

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
        bool hasChanges = (progress.Traits & Relevant) != 0 && !HasOnlyCreated;
        if (!Planted.StatisticsOutliveRollback && (IsStale || HasNewIndexOptions || hasChanges))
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
        else if (progress.Traits.HasFlag(StatementTraits.ChangesSchema) && HasTooManyObjects())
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

    // The schema information can be counted without a scan of the schema table, once it is current.
    private bool HasTooManyObjects()
    {
        if (_hasOnlyNewObjects)
        {
            Refresh();
        }

        return IsStale ? session.HasTooManyObjects() : session.Names.HasTooManyObjects;
    }

    private bool HasCostlyView()
    {
        Refresh();
        return outcome.Refusal is not null && session.Costs.Worst > SqlRequest.StepBudgetMax;
    }
}
