namespace Graft.Sqlite;

/// <summary>
/// Recreates the temporary objects that a client's connection carries (docs/internals/sqlite-effects.md, "Connection
/// state").
/// </summary>
internal sealed class TemporaryRestorer(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget,
    ParameterBinder binder,
    ValueLimits limits,
    SchemaTracker schema,
    ScriptRunner scripts
)
{
    // Runs the statements like the client's own, but on a separate budget. The objects end up outside the entry's
    // savepoint, so they survive its rollback, and a retry finds them in place.
    internal bool TryRestore(TemporaryImage image)
    {
        if (session.Temporary.Objects.Count > 0)
        {
            return true;
        }

        (SqlCommandHead head, IReadOnlyList<SkippedStatement> skipped, int level, EntryMeter meter) = (
            progress.Head,
            progress.Skipped,
            limits.Level,
            budget.Meter
        );
        (progress.Head, progress.Skipped, progress.InTransaction) = (head with { AllOrNothing = true }, [], false);
        budget.Meter = new EntryMeter();
        budget.Meter.Begin(SqlRequest.StepBudgetMax, isTimed: false);
        SqlFailure? failure = TemporaryScript.Run(session.Connection, image, RunRestoring);
        (progress.Head, progress.Skipped, limits.Level, progress.InTransaction) = (
            head,
            skipped,
            level,
            progress.IsInteractive
        );
        budget.Meter = meter;
        outcome.Answer.Begin(head.AnswerBytesMax);
        if (failure is not null)
        {
            outcome.Lost = outcome.Lost is null
                ? null
                : new(SkippedStatement.Whole, failure.Code, failure.Message, 0, default);
            outcome.Refuse(failure.Code, failure.Message);
            return false;
        }

        session.Entry.Release();
        session.Entry.Begin();
        session.Temporary.Begin();
        session.Cache.Clear();
        (progress.Traits, progress.Ordinal, progress.HasWritten) = (StatementTraits.None, 0, false);
        outcome.ForgetFailures();
        return true;
    }

    private SqlFailure? RunRestoring(byte[] sql, ReadOnlySpan<SqlValue> values)
    {
        limits.Level = 0;
        do
        {
            outcome.Answer.Begin(int.MaxValue);
            (progress.Traits, progress.Ordinal, outcome.MustRetry) = (StatementTraits.None, 0, false);
            outcome.ForgetFailures();
            binder.Clear();
            foreach (SqlValue value in values)
            {
                binder.Add(default, value);
            }

            scripts.RunCompiled(sql, isOnlyItem: true);
        } while (outcome.MustRetry && progress.Ordinal == 1);

        // A second statement in a definition would have run without foreign keys.
        if (progress.Ordinal > 1)
        {
            outcome.MustRetry = false;
            return new SqlFailure(0, ResultCode.Error, ConnectionErrors.InvalidDefinition);
        }

        if (outcome.Lost is { } lost)
        {
            return new SqlFailure(0, lost.Code, lost.Message);
        }

        schema.Validate();
        return outcome.Refusal is not null ? new SqlFailure(0, outcome.RefusalCode, outcome.Refusal)
            : outcome.HasFailed ? SqlAnswerCodec.FindFailure(outcome.Answer.End(0))
            : null;
    }
}
