using System.Globalization;

namespace Graft.Sqlite;

/// <content>The bound on the memory of nested triggers (docs/internals/sqlite.md, C2).</content>
internal sealed partial class EntryExecutor
{
    private const string TooDeepTriggers = "too many levels of trigger recursion";

    // Adds the memory of the trigger frames to the cost of a statement that has just been prepared.
    private SqlCost WithFrames(SqlCost cost, in SqlCost triggers, ReadOnlySpan<byte> sql)
    {
        SqlCost both = cost.With(triggers);
        if (
            !session.Rules.BoundsTriggerMemory
            || !EstimatesMemory
            || triggers.Words == 0
            || session.TriggerGraph.FramesOf(sql, cost.Words, _authorizer.Writes, _modes.TriggersRecurse)
                is not { } frames
        )
        {
            return both;
        }

        long reserved = Math.Min(frames.TotalWords, cost.Words + frames.ReservedWords);
        return both with { Words = Math.Max(both.Words, reserved), Frames = frames };
    }

    // Must be called after WriterHooks.BeginSteps.
    private void LimitTriggerDepth(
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

    private string ExplainTriggerDepth(string message) =>
        message == TooDeepTriggers && session.Hooks.TriggerDepth is < TriggerFrames.DepthMax and int depth
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{message}: at more than {depth} levels, these triggers could need more memory than a statement may "
                    + $"use; use shorter values, or split the work into several statements"
            )
            : message;
}
