namespace Graft.Sqlite;

/// <summary>
/// Runs libSQL's <c>ALTER COLUMN</c> as a rebuild of the table (docs/internals/sqlite-effects.md, "ALTER COLUMN").
/// </summary>
internal sealed class ColumnAlterer(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget,
    CarriedConnection client,
    SchemaTracker schema,
    ForeignKeySwitch foreignKeys,
    ForeignKeyScanner scanner,
    StatementStepper stepper
)
{
    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;

    // Returns whether the column was altered. Otherwise the statement has had no effect.
    internal bool Run(ColumnAlteration alteration)
    {
        progress.Ordinal++;
        string folded = NameText.Fold(alteration.Table);
        SchemaObject table = session.Names.Objects.FirstOrDefault(each => each.IsRelation && each.FoldedName == folded);
        if (WhyNotAlter(alteration, table) is var (code, reason))
        {
            outcome.Fail(code, reason);
            return false;
        }

        if (alteration.ApplyTo(table.Sql) is not { } definition)
        {
            outcome.Fail(ResultCode.Error, SqliteMessages.NoSuchColumn(alteration.Column));
            return false;
        }

        if (WhyNotDefine(table with { Sql = definition }) is { } forbidden)
        {
            outcome.Fail(ResultCode.Authorization, forbidden);
            return false;
        }

        if (!budget.PayForSchema(StatementTraits.ChangesSchema))
        {
            return false;
        }

        progress.Traits |= StatementTraits.ChangesSchema | StatementTraits.WritesMain;
        (progress.HasWritten, schema.IsStale, session.SchemaChanged) = (true, true, true);
        foreignKeys.BeginStatement();
        foreignKeys.MayBeRebuilding |= foreignKeys.IsOff;
        session.Temporary.MarkUsed();
        session.Capture?.SuspendUntilReload(table.Name);
        session.Single.Begin();
        EntryState before = session.Hooks.State();
        (int Code, string Message)? failure;
        try
        {
            session.Temporary.RebuiltTable = NameText.Of(table.Name);
            failure = Rebuild(NameText.Of(table.Name), alteration.Column, definition);
        }
        finally
        {
            session.Temporary.RebuiltTable = null;
            foreignKeys.EndStatement();
        }

        session.Hooks.RestoreState(before);
        return EndRebuild(alteration, failure);
    }

    private (int Code, string Reason)? WhyNotAlter(ColumnAlteration alteration, SchemaObject table)
    {
        string? database = alteration.Schema is null ? null : NameText.Fold(alteration.Schema);
        return !session.ReplicatesEffects ? (ResultCode.Authorization, SqlErrors.AlterColumnNeedsEffects)
            : alteration.Error is { } error ? (ResultCode.Error, error)
            : client.IsQueryOnly ? (ResultCode.ReadOnly, ConnectionErrors.QueryOnly)
            : _authorizer.Rights is { } rights ? (ResultCode.Authorization, rights.SchemaChangeError())
            : OwnNames.IsOurs(alteration.Table) ? (ResultCode.Authorization, session.Errors.ReservedName)
            : session.Temporary.Has(NameText.Fold(alteration.Table))
                ? (ResultCode.Error, SqlErrors.AlterColumnOfTemporary(alteration.Table))
            : table.Name is null || database is not (null or "main")
                ? (ResultCode.Error, SqliteMessages.NoSuchTable(alteration.Schema, alteration.Table))
            : table.RootPage == 0 || OwnNames.BeginsWith(table.Name, "sqlite_"u8)
                ? (ResultCode.Error, SqlErrors.AlterColumnOfOther(alteration.Table))
            : null;
    }

    // The checks of CREATE TABLE that the authorizer doesn't make.
    private string? WhyNotDefine(SchemaObject table)
    {
        try
        {
            VectorIndexSql.EnsurePortable(table.Sql);
        }
        catch (SqliteException notPortable)
        {
            return notPortable.Message;
        }

        return SchemaCollations.HasDecimal(table.Sql)
            ? session.Errors.DecimalCollationInSchema
            : UnmeteredCallDetector.WhyNot(table.Sql, session.Rules, session.Errors, isExact: true)
                ?? ColumnCalls.FindForbidden([table]).Values.FirstOrDefault();
    }

    private bool EndRebuild(ColumnAlteration alteration, (int Code, string Message)? failure)
    {
        if (outcome.IsAbandoned)
        {
            // The whole entry is rolled back, including the savepoint.
            return false;
        }

        if (failure is not var (code, message))
        {
            session.Single.Release();
            outcome.WriteChange(0);
            return true;
        }

        schema.UndoWithin(session.Single);
        bool isOfRow = ResultCode.Primary(code) is ResultCode.Constraint or ResultCode.Mismatch;
        outcome.Fail(code, SqlErrors.AlterColumnFailed(alteration.Table, alteration.Column, message, isOfRow));
        return false;
    }

    // Returns the error of the step that failed. The steps also end, without an error, if the entry can't continue.
    private (int Code, string Message)? Rebuild(string name, string column, byte[] definition)
    {
        var rebuild = new TableRebuild(session.Connection, name, session.Names);

        // After PRAGMA foreign_keys=OFF, all keys are checked at the end of the request.
        IReadOnlyList<string> checkedTables = [];
        if (session.EnforcesForeignKeys && !foreignKeys.IsOff)
        {
            checkedTables = rebuild.KeyTables;
            foreignKeys.IsCountStale |= session.HasOpenForeignKeys();
            foreignKeys.SuspendForStatement();
        }

        Dictionary<string, long> before = scanner.CountBrokenKeys(checkedTables, skipsMissingTables: false);
        (int, string)? failure = RunRebuildStep(rebuild.CreateCopy)
            ?? RunRebuildStep(rebuild.SaveRows)
            ?? RunRebuildStep(rebuild.DropTable, isAuthorized: true)
            ?? RunRebuildStep(NameText.Of(definition), isAuthorized: true);
        if (failure is not null || !outcome.CanContinue())
        {
            return failure;
        }

        if (!rebuild.KeepsKinds)
        {
            return (ResultCode.Error, SqlErrors.AlterColumnChangesKind);
        }

        // This scan isn't charged: it reads each saved row once, and saving the rows has been charged.
        if (rebuild.WhyNotConvert(column, definition) is { } loss)
        {
            return (ResultCode.Error, loss);
        }

        // An observer may overlook the rebuild only if every row keeps its rowid.
        session.Temporary.RebuildKeepsRowIds = !rebuild.ChangesRowIds;
        foreach (string sql in rebuild.Finish(definition).Prepend(rebuild.RestoreRows))
        {
            failure ??= RunRebuildStep(sql);
        }

        if (failure is not null || !outcome.CanContinue())
        {
            return failure;
        }

        return
            scanner
                .CountBrokenKeys(checkedTables, skipsMissingTables: false)
                .Select(each => (each.Key, Count: each.Value - before.GetValueOrDefault(each.Key)))
                .FirstOrDefault(static each => each.Count > 0)
                is { Key: not null } worse
            ? (ResultCode.ConstraintForeignKey, session.Errors.NewViolations(worse.Count, worse.Key))
            : null;
    }

    // Runs a statement with the costs and limits of a client's statement, but without a result.
    private (int Code, string Message)? RunRebuildStep(string text, bool isAuthorized = false)
    {
        byte[] sql = NameText.Bytes(text);
        SqlCost cost = session.Measure.First(sql, session.Costs, out _);
        if (!outcome.CanContinue() || !budget.PayFor(cost))
        {
            return null;
        }

        _authorizer.BeginPrepare(session.Costs, long.MaxValue, [], session.HasOpenForeignKeys());
        _authorizer.IsTrusted = !isAuthorized;
        int code = session.Connection.TryPrepare(sql, keep: false, out SqliteStatement? statement, out _);
        _authorizer.IsTrusted = true;
        using (statement)
        {
            if (statement is null)
            {
                return ResultOfStep(code, session.Connection.Message);
            }

            bool changesSchema = OwnNames.BeginsWith(sql, "CREATE"u8) || OwnNames.BeginsWith(sql, "DROP"u8);
            StatementTraits traits = StatementTraits.ReadsAllRows | (changesSchema ? StatementTraits.ChangesSchema : 0);
            SqlAnswerMark mark = outcome.Answer.Mark();
            StepResult result = stepper.Run(statement, traits, cost);
            code = result.Code;
            string message = code == ResultCode.Done ? "" : session.Connection.Message;
            outcome.Answer.RollBack(mark);

            // The result has been discarded, so its size doesn't matter.
            if (
                !stepper.EndIfOverLimit(statement, traits, cost, result with { IsTooLarge = false })
                && code != ResultCode.Done
            )
            {
                statement.Reset();
                (code, message) = ResultOfStep(code, message);
                if (!session.Connection.IsAutocommit)
                {
                    return (code, message);
                }

                stepper.EndRefused(statement, code, session.Errors.NotApplied(message));
            }

            return null;
        }
    }

    private (int Code, string Message) ResultOfStep(int code, string message)
    {
        (code, message) = session.Errors.Translate(code, message, _authorizer.Refusal);
        message = StatementErrors.ExplainFull(session, code, message, StatementTraits.WritesTemporary);
        return StatementErrors.ResultOf(session, code, message);
    }
}
