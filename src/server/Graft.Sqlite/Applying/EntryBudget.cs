namespace Graft.Sqlite;

/// <summary>
/// Charges an entry for the work that SQLite's steps don't measure, and rejects the entry when its budget is spent
/// (docs/internals/sqlite.md, <i>Costs</i>).
/// </summary>
internal sealed class EntryBudget(WriterSession session, EntryProgress progress, AttemptOutcome outcome)
{
    // Reloading this many bytes of schema takes about as long as one step.
    private const int SchemaBytesPerStep = 4;

    internal EntryMeter Meter { get; set; } = new();

    /// <summary>
    /// Whether to hide the step count, as for restricted accounts: rows that a view filters out take steps too.
    /// </summary>
    internal bool HidesSteps => session.Hooks.Authorizer.Rights is BytecodePermissionCheck;

    internal long ReportedSteps => HidesSteps ? 0 : Meter.Used;

    internal void Begin(bool isReplay) =>
        Meter.Begin(progress.Head.StepBudget, isTimed: session.Limits.Begin(progress.Head, isReplay));

    // Returns false if the cost causes the request to be rejected.
    internal bool PayFor(in SqlCost cost)
    {
        if (cost.Depth > SqlMeasure.DepthMax)
        {
            outcome.Refuse(
                ResultCode.Error,
                cost.Depth >= SqlCost.Fatal.Depth ? session.Errors.RowValueUpdateFrom
                    : cost.Depth >= SqlCost.DeepColumns.Depth ? SqlErrors.GeneratedColumnsTooDeep
                    : session.Errors.NestedTooDeeply
            );
            return false;
        }

        if (session.Rules.LimitsNesting && cost.HasDeepSubqueries)
        {
            outcome.Refuse(ResultCode.Error, session.Errors.NotApplied(SqlErrors.SubqueriesTooDeep));
            return false;
        }

        return Pay(cost.Work);
    }

    internal bool PayForSchema(StatementTraits traits) =>
        (traits & (StatementTraits.ChangesSchema | StatementTraits.WritesStatistics)) == 0
        || Pay(
            (session.Costs.TextBytes / SchemaBytesPerStep)
                + (traits.HasFlag(StatementTraits.Alters) ? session.Costs.Views : 0)
        );

    internal void PayForReload() => Meter.Pay(session.Costs.TextBytes / SchemaBytesPerStep);

    /// <summary>
    /// Returns the error for an exceeded budget. The overrun depends on where the statement was interrupted, so exactly
    /// the budget is reported as used.
    /// </summary>
    internal string Exhaust()
    {
        Meter.Spend();
        return session.Limits.OverBudget(progress.Head.StepBudget);
    }

    private bool Pay(long steps)
    {
        Meter.PayAtOnce(steps);
        if (!Meter.IsSpent)
        {
            return true;
        }

        outcome.Refuse(ResultCode.Interrupt, Exhaust());
        return false;
    }
}
