namespace Graft.Sqlite;

/// <summary>
/// <content>Costs that statements are charged in addition to their steps (docs/internals/sqlite.md,
/// <i>Costs</i>).</content>
/// </summary>
internal sealed partial class EntryExecutor
{
    // Reloading this many bytes of schema takes about as long as one step.
    private const int SchemaBytesPerStep = 4;

    private EntryMeter _meter = new();

    // The minimum value level for the entry's statements.
    private int _level;
    private bool _mustRetry;

    // Returns false if the cost causes the request to be rejected.
    private bool PayFor(in SqlCost cost)
    {
        if (cost.Depth > SqlMeasure.DepthMax)
        {
            Refuse(
                ResultCode.Error,
                cost.Depth >= SqlCost.Fatal.Depth ? session.Errors.RowValueUpdateFrom
                    : cost.Depth >= SqlCost.DeepColumns.Depth ? SqlErrors.GeneratedColumnsTooDeep
                    : session.Errors.NestedTooDeeply
            );
            return false;
        }

        return Pay(cost.Work);
    }

    private bool PayForSchema(StatementTraits traits) =>
        (traits & (StatementTraits.ChangesSchema | StatementTraits.WritesStatistics)) == 0
        || Pay(
            (session.Costs.TextBytes / SchemaBytesPerStep)
                + (traits.HasFlag(StatementTraits.Alters) ? session.Costs.Views : 0)
        );

    private bool Pay(long steps)
    {
        _meter.PayAtOnce(steps);
        if (!_meter.IsSpent)
        {
            return true;
        }

        _meter.Spend();
        Refuse(ResultCode.Interrupt, session.Limits.OverBudget(_head.StepBudget));
        return false;
    }

    // The value level (see EntryMeter) follows from the longest value known in advance. SQLite checks a literal's
    // length only on first use, so a cached statement would not detect a literal that is too long.
    private int LevelOf(StatementTraits traits, in SqlCost cost)
    {
        int longest = Math.Max(Math.Max(_binder.Longest, cost.Longest), session.Costs.LongestLiteral);
        return traits.HasFlag(StatementTraits.ChangesSchema)
            // A schema row also contains the name twice.
            ? EntryMeter.LevelFor(
                3L * Math.Max(longest, session.Costs.LongestText),
                _level,
                session.Rules.ValueLevelMax
            )
            : EntryMeter.LevelFor(longest, _level, session.Rules.ValueLevelMax);
    }

    // SQLite also accepts "text" as a string, and after DEFAULT any identifier. A string is checked against the value
    // length limit only until the check has passed once (OP_String8 in vdbe.c). The limit must therefore admit every
    // token, or a cached statement would pass where a new one needs a higher level. Call this after measuring the
    // statement.
    private SqlCost WithLongTokens(in SqlCost cost, bool isCached)
    {
        int longest = Math.Max(session.Measure.LongestToken, session.Costs.LongestToken);
        if (session.Rules.ChargesForLongTokens)
        {
            return cost with { Longest = Math.Max(cost.Longest, longest) };
        }

        // Older rule sets behave like a node that has the statement cached, which preserves acknowledged writes.
        return isCached ? cost with { MinValueBytes = longest } : cost;
    }

    /// <summary>The steps that the last entry used, even if the entry was rejected.</summary>
    internal long StepsTaken => _meter.Used;

    // The number of a statement's steps that are charged as one.
    private int ShareOf(StatementTraits traits) =>
        traits.HasFlag(StatementTraits.ReadsAllRows) ? session.Rules.StepsOfUpkeep : 1;

    // The steps that SQLite's inner statements took to check existing rows. The statement's own counter excludes them.
    // The progress handler counts both, in whole thousands.
    private long StepsOfCheck(SqliteStatement statement) =>
        !_authorizer.HasCheckedRows ? 0 : Math.Max(0, session.Hooks.StepsSeen - statement.Steps);

    // SQLite returns TOOBIG for a value or row over the current limit. At the highest value level (see EntryMeter) that
    // is an ordinary error. The 'integrity-check' of FTS3 and FTS4 reports corruption if it cannot read a value,
    // whereas FTS5 reports that the value is too long.
    private bool IsTooLong(int code, int level, StatementTraits traits, in SqlCost cost) =>
        (
            ResultCode.Primary(code) == ResultCode.TooBig
            || (
                session.Rules.KeepsLongPieces
                && level < session.Rules.ValueLevelMax
                && session.Hooks.Pieces.HasLost(
                    session.Connection,
                    _authorizer,
                    code == ResultCode.Done && !traits.HasFlag(StatementTraits.ChangesSchema)
                        ? _authorizer.IsVirtual
                        : IsStillVirtual
                )
            )
            || (
                code == ResultCode.CorruptVirtualTable
                && session.Rules.ChecksLongTexts
                && (traits & (StatementTraits.InsertsVirtual | StatementTraits.InsertsFullText))
                    == StatementTraits.InsertsVirtual
            )
        ) && (level < session.Rules.ValueLevelMax || BytesOf(cost, level) < EntryMeter.BytesAt(level));

    // The statement may have dropped the table, or rolled back the transaction that created it.
    private bool IsStillVirtual(string table) => _authorizer.IsVirtual(table) && HasTable(table);

    private bool HasTable(string table)
    {
        using SqliteStatement find = session.Connection.Prepare(
            "SELECT 1 FROM sqlite_master WHERE type='table' AND name=?1 COLLATE NOCASE"
        );
        find.BindText(1, NameText.Bytes(table));
        return find.StepOrThrow();
    }

    // An estimate is needed where every node must reach the same result, and where nothing measures the real use.
    // An observed execution repeats one that has fit into the leader's memory.
    private bool EstimatesMemory =>
        !(
            session.ReplicatesEffects
            && session.Rules.MeasuresMemory
            && (MemoryScope.Current is not null || session.Hooks.Observer is not null)
        );

    private int BytesOf(in SqlCost cost, int level) =>
        EntryMeter.BytesFor(EstimatesMemory ? cost.Words : 0, Math.Max(EntryMeter.BytesAt(level), cost.MinValueBytes));

    private void EndTooLong(SqliteStatement statement, int level, in SqlCost cost)
    {
        int valueBytesMax = BytesOf(cost, level);
        if (valueBytesMax < EntryMeter.BytesAt(level))
        {
            EndRefused(statement, ResultCode.TooBig, session.Errors.ValuesTooLarge(cost.Words, valueBytesMax));
            return;
        }

        statement.Reset();
        if (MustLoseTransaction())
        {
            _lost = new SkippedStatement(SkippedStatement.None, ResultCode.TooBig, "", 0, default)
            {
                Level = level + 1,
            };
            return;
        }

        _mustRetry = true;
        _level = level + 1;
    }

    private void PayForIds()
    {
        if (session.Hooks.Ids is { } ids)
        {
            _meter.Pay(ids.EndStatement());
            if (ids.Failure is { } failed)
            {
                throw failed;
            }
        }
    }

    private bool HasCostlyView()
    {
        RefreshSchema();
        return Refusal is not null && session.Costs.Worst > SqlRequest.StepBudgetMax;
    }

    // A partial rollback of a transaction that changed the schema makes SQLite reload the schema. Another entry in the
    // batch may have made the change, so always charge for the reload.
    private void UndoWithin(Savepoint savepoint)
    {
        Undo(savepoint);
        FollowUndone();
    }

    private void FollowUndone()
    {
        // The schema reload after a partial rollback includes the statistics. Statistics that this entry wrote must be
        // visible on all nodes or on none.
        if ((_traits | _calls.EarlierTraits).HasFlag(StatementTraits.WritesStatistics))
        {
            session.ReloadStatistics();
        }

        _meter.Pay(session.Costs.TextBytes / SchemaBytesPerStep);

        // Even a failed ALTER TABLE or CREATE INDEX raises the row estimates in memory (sqlite3DefaultRowEst in
        // build.c). The rollback resets them only if the transaction changed the schema, which depends on the batch.
        const StatementTraits Relevant = StatementTraits.ChangesSchema | StatementTraits.WritesStatistics;
        if (
            session.Rules.ResetsEstimatesOnRollback
            && ((_traits | _calls.EarlierTraits) & Relevant) == StatementTraits.ChangesSchema
        )
        {
            session.ReloadStatistics();
        }
    }
}
