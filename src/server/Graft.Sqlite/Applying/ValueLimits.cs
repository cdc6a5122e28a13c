namespace Graft.Sqlite;

/// <summary>
/// Bounds a statement's memory by limiting the length of its values and the depth of its triggers
/// (docs/internals/sqlite.md, <i>Costs</i>).
/// </summary>
internal sealed class ValueLimits(WriterSession session, ParameterBinder binder)
{
    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;

    /// <summary>The minimum value level (see <see cref="EntryMeter"/>) for the entry's statements.</summary>
    internal int Level { get; set; }

    // The value level (see EntryMeter) follows from the longest value known in advance. SQLite checks a literal's
    // length only on first use, so a cached statement would not detect a literal that is too long.
    internal int LevelOf(StatementTraits traits, in SqlCost cost)
    {
        int longest = Math.Max(Math.Max(binder.Longest, cost.Longest), session.Costs.LongestLiteral);
        return traits.HasFlag(StatementTraits.ChangesSchema)
            // A schema row also contains the name twice.
            ? EntryMeter.LevelFor(3L * Math.Max(longest, session.Costs.LongestText), Level, session.Rules.ValueLevelMax)
            : EntryMeter.LevelFor(longest, Level, session.Rules.ValueLevelMax);
    }

    internal int BytesOf(in SqlCost cost, int level) =>
        EntryMeter.BytesFor(
            session.EstimatesMemory ? cost.Words : 0,
            Math.Max(EntryMeter.BytesAt(level), cost.MinValueBytes)
        );

    // sqlite-vec stores a thousand vectors in one value. It also replaces the error for a value that is too long, so
    // the statement would not be repeated at a higher level.
    internal void AllowVectorChunks(StatementTraits traits, in SqlCost cost)
    {
        if (traits.HasFlag(StatementTraits.TouchesVirtual) && session.Connection.Extensions.Provides("vec0"))
        {
            session.Connection.LimitValues(BytesOf(cost, session.Rules.ValueLevelMax));
        }
    }

    // Must be called after WriterHooks.BeginSteps.
    internal void LimitTriggerDepth(
        SqliteStatement statement,
        TriggerFrames? frames,
        StatementTraits traits,
        int valueBytes
    )
    {
        if (frames?.DepthFor(valueBytes) is not (< TriggerFrames.DepthMax and int depth))
        {
            return;
        }

        // The progress handler also counts the steps inside virtual tables, which differ between nodes.
        if (traits.HasFlag(StatementTraits.TouchesVirtual))
        {
            session.Hooks.LimitTriggerDepth(
                depth,
                statement,
                session.TriggerGraph,
                TriggerFrames.UnrestrictedWords(valueBytes)
            );
        }
        else
        {
            session.Hooks.LimitTriggerDepth(depth, frames.UnrestrictedSteps(valueBytes));
        }
    }

    // SQLite returns TOOBIG for a value or row over the current limit. At the highest value level (see EntryMeter) that
    // is an ordinary error. The 'integrity-check' of FTS3 and FTS4 reports corruption if it cannot read a value,
    // whereas FTS5 reports that the value is too long.
    internal bool IsTooLong(int code, int level, StatementTraits traits, in SqlCost cost) =>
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
    private bool IsStillVirtual(string table) => _authorizer.IsVirtual(table) && session.HasTable(table);
}
