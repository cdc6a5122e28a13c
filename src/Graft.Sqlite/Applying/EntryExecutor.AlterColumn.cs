namespace Graft.Sqlite;

/// <content>
/// Runs libSQL's <c>ALTER COLUMN</c> as a rebuild of the table (docs/internals/sqlite-effects.md, "ALTER COLUMN").
/// </content>
internal sealed partial class EntryExecutor
{
    // Returns whether the column was altered. Otherwise the statement has had no effect.
    private bool AlterColumn(ColumnAlteration alteration)
    {
        _ordinal++;
        string folded = NameText.Fold(alteration.Table);
        SchemaObject table = session.Names.Objects.FirstOrDefault(each => each.IsRelation && each.FoldedName == folded);
        if (WhyNotAlter(alteration, table) is var (code, reason))
        {
            Fail(code, reason);
            return false;
        }

        if (alteration.ApplyTo(table.Sql) is not { } definition)
        {
            Fail(ResultCode.Error, SqliteMessages.NoSuchColumn(alteration.Column));
            return false;
        }

        if (WhyNotDefine(table with { Sql = definition }) is { } forbidden)
        {
            Fail(ResultCode.Authorization, forbidden);
            return false;
        }

        if (!PayForSchema(StatementTraits.ChangesSchema))
        {
            return false;
        }

        _traits |= StatementTraits.ChangesSchema | StatementTraits.WritesMain;
        (_calls.HaveWritten, _schemaStale, session.SchemaChanged) = (true, true, true);
        _foreignKeys.BeginStatement();
        _foreignKeys.MayBeRebuilding |= _foreignKeys.IsOff;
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
            _foreignKeys.EndStatement();
        }

        session.Hooks.RestoreState(before);
        return EndRebuild(alteration, failure);
    }

    private (int Code, string Reason)? WhyNotAlter(ColumnAlteration alteration, SchemaObject table)
    {
        string? schema = alteration.Schema is null ? null : NameText.Fold(alteration.Schema);
        return !session.ReplicatesEffects ? (ResultCode.Authorization, SqlErrors.AlterColumnNeedsEffects)
            : alteration.Error is { } error ? (ResultCode.Error, error)
            : IsQueryOnly ? (ResultCode.ReadOnly, ConnectionErrors.QueryOnly)
            : _authorizer.Rights is { } rights ? (ResultCode.Authorization, rights.SchemaChangeError())
            : OwnNames.IsOurs(alteration.Table) ? (ResultCode.Authorization, session.Errors.ReservedName)
            : session.Temporary.Has(NameText.Fold(alteration.Table))
                ? (ResultCode.Error, SqlErrors.AlterColumnOfTemporary(alteration.Table))
            : table.Name is null || schema is not (null or "main")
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
        if (_lost is not null || _mustRetry || Refusal is not null)
        {
            // The whole entry is rolled back, including the savepoint.
            return false;
        }

        if (failure is not var (code, message))
        {
            session.Single.Release();
            WriteChange(0);
            return true;
        }

        UndoWithin(session.Single);
        bool isOfRow = ResultCode.Primary(code) is ResultCode.Constraint or ResultCode.Mismatch;
        Fail(code, SqlErrors.AlterColumnFailed(alteration.Table, alteration.Column, message, isOfRow));
        return false;
    }

    // Returns the error of the step that failed. The steps also end, without an error, if the entry can't continue.
    private (int Code, string Message)? Rebuild(string name, string column, byte[] definition)
    {
        var rebuild = new TableRebuild(session.Connection, name, session.Names);

        // After PRAGMA foreign_keys=OFF, all keys are checked at the end of the request.
        IReadOnlyList<string> checkedTables = [];
        if (session.EnforcesForeignKeys && !_foreignKeys.IsOff)
        {
            checkedTables = rebuild.KeyTables;
            _foreignKeys.IsCountStale |= session.HasOpenForeignKeys();
            _foreignKeys.SuspendForStatement();
        }

        Dictionary<string, long> before = CountBrokenKeys(checkedTables);
        (int, string)? failure = RunRebuildStep(rebuild.CreateCopy)
            ?? RunRebuildStep(rebuild.SaveRows)
            ?? RunRebuildStep(rebuild.DropTable, isAuthorized: true)
            ?? RunRebuildStep(NameText.Of(definition), isAuthorized: true);
        if (failure is not null || !CanContinue())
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

        if (failure is not null || !CanContinue())
        {
            return failure;
        }

        return
            CountBrokenKeys(checkedTables)
                .Select(each => (each.Key, Count: each.Value - before.GetValueOrDefault(each.Key)))
                .FirstOrDefault(static each => each.Count > 0)
                is { Key: not null } worse
            ? (ResultCode.ConstraintForeignKey, session.Errors.NewViolations(worse.Count, worse.Key))
            : null;
    }

    private Dictionary<string, long> CountBrokenKeys(IReadOnlyList<string> tables)
    {
        var broken = new Dictionary<string, long>(StringComparer.OrdinalIgnoreCase);
        foreach (string table in tables.TakeWhile(_ => Refusal is null))
        {
            CountBrokenKeys(table, broken, skipsMissingTables: false);
        }

        return broken;
    }

    // Runs a statement with the costs and limits of a client's statement, but without a result.
    private (int Code, string Message)? RunRebuildStep(string text, bool isAuthorized = false)
    {
        byte[] sql = NameText.Bytes(text);
        SqlCost cost = session.Measure.First(sql, session.Costs, out _);
        if (!CanContinue() || !PayFor(cost))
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
            SqlAnswerMark mark = _answer.Mark();
            int level = LevelOf(traits, cost);
            code = Step(statement, traits, level, cost, out _, out _);
            string message = code == ResultCode.Done ? "" : session.Connection.Message;
            _answer.RollBack(mark);
            if (session.Hooks.SawLastRowId)
            {
                EndRefused(statement, ResultCode.Constraint, session.Errors.MaximumRowId);
            }
            else if (IsTooLong(code, level, traits, cost))
            {
                EndTooLong(statement, level, cost);
            }
            else if (session.Hooks.WasInterrupted || session.Functions.IsOverBudget || _meter.IsSpent)
            {
                _meter.Spend();
                EndRefused(statement, ResultCode.Interrupt, session.Limits.OverBudget(_head.StepBudget));
            }
            else if (code != ResultCode.Done)
            {
                statement.Reset();
                (code, message) = ResultOfStep(code, message);
                if (!session.Connection.IsAutocommit)
                {
                    return (code, message);
                }

                EndRefused(statement, code, session.Errors.NotApplied(message));
            }

            return null;
        }
    }

    private (int Code, string Message) ResultOfStep(int code, string message)
    {
        (code, message) = session.Errors.Translate(code, message, _authorizer.Refusal);
        return ErrorClass.ResultOf(
            code,
            ExplainTemporarySpace(code, message, StatementTraits.WritesTemporary),
            session.Vfs.SawFailure,
            session.Connection.Library,
            session.Errors
        );
    }
}
