using System.Text;

namespace Graft.Sqlite;

/// <summary>Runs one compiled statement of a client, or emulates it if it can't run inside a batch.</summary>
internal sealed class StatementRunner(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget,
    ParameterBinder binder,
    CarriedConnection client,
    ChangeCounter changes,
    SchemaTracker schema,
    ForeignKeySwitch foreignKeys,
    EmulatedTransaction transaction,
    EntryPragmas pragmas,
    TemporaryGuard temporary,
    StatementStepper stepper,
    StatementFailures failures
)
{
    private const StatementTraits NewIndex = StatementTraits.ChangesSchema | StatementTraits.TouchesVirtual;

    // The maximum length of a statement quoted in a node's fatal error message.
    private const int ShownBytesMax = 500;

    internal void Run(
        ReadOnlySpan<byte> sql,
        SqliteStatement statement,
        StatementTraits traits,
        in SqlCost cost,
        bool standsAlone
    )
    {
        long began = session.Hooks.Times?.Now ?? 0;
        try
        {
            RunStatement(statement, traits, cost, standsAlone);
        }
        catch (SqliteException failed) when (failed.Statement is null && !failed.IsOfIndex)
        {
            string shape = StatementShape.Of(Encoding.UTF8.GetString(sql[..Math.Min(sql.Length, ShownBytesMax)]));
            throw new SqliteException(failed.Code, failed.Message, failed) { Statement = shape };
        }

        int rows = traits.HasFlag(StatementTraits.ChangesRows) ? changes.Count : 0;
        session.Hooks.Times?.Record(sql, began, rows, isWrite: true);
    }

    private void RunStatement(SqliteStatement statement, StatementTraits traits, in SqlCost cost, bool standsAlone)
    {
        progress.Traits |= traits;
        transaction.MayDefer |= traits.HasFlag(StatementTraits.DefersForeignKeys);
        int ordinal = progress.Ordinal++;
        if (progress.FindSkipped(ordinal) is { } skip)
        {
            Skip(statement, traits, skip);
            return;
        }

        if (statement.IsExplain && !(statement.IsQueryPlan && session.ReplicatesEffects))
        {
            outcome.Fail(ResultCode.Authorization, session.Errors.ExplainInWrite);
            return;
        }

        traits = statement.IsExplain ? StatementTraits.None : traits;
        if ((traits & StatementTraits.Transaction) != 0)
        {
            transaction.ChangeTransaction(traits);
            return;
        }

        if ((traits & (StatementTraits.Savepoint | StatementTraits.RollsBackTo)) != 0)
        {
            transaction.ChangeSavepoint(statement, traits);
            return;
        }

        if ((traits & StatementTraits.Switch) != 0)
        {
            pragmas.Switch();
            return;
        }

        if (client.IsQueryOnly && !statement.IsReadOnly && !statement.IsExplain)
        {
            outcome.Fail(ResultCode.ReadOnly, ConnectionErrors.QueryOnly);
            return;
        }

        // The failed statement may have been meant to copy the data, as in a table rebuild.
        if (outcome.HasFailed && traits.HasFlag(StatementTraits.DropsData) && session.Rules.RefusesDropsAfterFailure)
        {
            outcome.RefuseDrop();
            return;
        }

        Execute(statement, traits, cost, standsAlone, ordinal);
    }

    private void Execute(
        SqliteStatement statement,
        StatementTraits traits,
        in SqlCost cost,
        bool standsAlone,
        int ordinal
    )
    {
        bool isWrite = !statement.IsReadOnly && !statement.IsExplain && temporary.MayWriteMain(statement, traits);
        progress.HasWritten |= isWrite;

        foreignKeys.BeginStatement();

        long usedBefore = budget.Meter.Used;
        if (!budget.PayForSchema(traits))
        {
            return;
        }

        if (!binder.TryBind(statement))
        {
            string bindError = binder.Message ?? session.Connection.Message;
            statement.Reset();
            outcome.FailOrThrow(binder.Code, bindError);
            return;
        }

        // In a non-atomic request with several statements, each statement outside a transaction gets an implicit one.
        // The defer_foreign_keys pragma is the exception, so that the setting applies to the next statement.
        bool guarded =
            !progress.IsAtomic
            && !progress.InTransaction
            && !standsAlone
            && !traits.HasFlag(StatementTraits.DefersForeignKeys);
        bool isSaved = ordinal >= failures.SavesFrom && failures.MayFailAlone(statement, traits);
        if (guarded || isSaved)
        {
            session.Single.Begin();
        }

        bool hasChanged = traits.HasFlag(StatementTraits.Alters) && PrepareIndexes();
        if (outcome.MustRetry)
        {
            statement.Reset();
            return;
        }

        bool isShown = changes.Show();

        // Compiling the statement and preparing for it also read the database.
        session.ThrowIfFileFailed();
        SqlAnswerMark mark = outcome.Answer.Mark();
        session.Clock.BeginStatement();
        StepResult result = stepper.Run(statement, traits, cost, hasChanged);
        session.Clock.EndStatement(isWrite);
        int code = result.Code;
        if (!statement.IsReadOnly)
        {
            session.DeferredKeys.RecordChange();
        }

        // Read the error message now: the full-text index checks after the statement make SQLite discard it.
        string message = code == ResultCode.Done ? "" : session.Connection.Message;
        mark = stepper.ChunkStart ?? mark;
        temporary.RecordCopies(statement, traits, code);
        changes.Update(statement, traits, isShown);
        if (code == ResultCode.Done && traits.HasFlag(StatementTraits.ChangesSchema))
        {
            session.Capture?.RecordSchemaStatement(statement.Sql);
        }

        // An FTS3 index creates a table on its first merge command. Nodes that start afterwards see that table.
        StatementTraits inner = session.Rules.JudgesOpenedTables ? session.Hooks.Authorizer.Traits : 0;
        if ((traits | inner).HasFlag(StatementTraits.ChangesSchema))
        {
            schema.RecordChange(isCreation: code == ResultCode.Done && RebuildStatements.IsCreate(statement.Sql));
        }

        session.SchemaChanged |= schema.IsStale;
        session.Hooks.Pieces.HasNewIndex |= (traits & NewIndex) == NewIndex;
        if (session.Hooks.SawLastRowId)
        {
            // After a row with the maximum rowid, SQLite picks random rowids, even within this statement, so the step
            // count is not deterministic.
            budget.Meter.ResetTo(usedBefore);
        }

        if (stepper.EndIfOverLimit(statement, traits, cost, result))
        {
            return;
        }

        if (code != ResultCode.Done)
        {
            outcome.Answer.RollBack(mark);
            failures.EndFailed(
                statement,
                traits,
                (code, message),
                ordinal,
                budget.Meter.Used - usedBefore,
                guarded,
                isSaved
            );
        }
        else if (binder.ExpectedRowCount is { } expected && expected != result.Rows)
        {
            statement.Reset();
            outcome.Answer.RollBack(mark);
            outcome.FailForCount(new SqlRowCountMismatch(expected, result.Rows));
        }
        else if (guarded)
        {
            statement.Reset();
            transaction.EndSingle(mark);
        }
        else if (isSaved)
        {
            statement.Reset();
            session.Single.Release();
        }
    }

    // Returns whether the statement must report the flush of an index as its change.
    private bool PrepareIndexes()
    {
        bool hasChanged = session.Single.PrepareIndexes(out bool dependsOnBatch);
        changes.Count = hasChanged ? 1 : changes.Count;
        if (dependsOnBatch)
        {
            outcome.RetryLocally();
        }

        return hasChanged;
    }

    // Repeats the recorded outcome of a statement that rolled back an earlier attempt.
    private void Skip(SqliteStatement statement, StatementTraits traits, SkippedStatement skip)
    {
        // Consume the statement's parameters so that later statements get the right ones.
        binder.TryBind(statement);
        statement.Reset();
        budget.Meter.Pay(skip.Steps);
        outcome.Fail(skip.Code, skip.Message);
        if (!skip.FailsAlone)
        {
            transaction.End(keep: false);
        }
        else if (failures.IsUndoneAlone(skip.Code, statement, traits))
        {
            schema.FollowUndone();
        }

        session.Hooks.RestoreState(skip.Behind);
        changes.Count = 0;
    }
}
