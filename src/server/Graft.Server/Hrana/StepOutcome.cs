using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The outcome of a statement or batch step. If result and error are both null, the step was skipped.
/// </summary>
/// <param name="Result">The step's rows or changes.</param>
/// <param name="Error">The error, if the step failed.</param>
/// <param name="WantsRows">Whether the client wants the result rows.</param>
internal readonly record struct StepOutcome(SqlResult? Result, HranaError? Error, bool WantsRows)
{
    /// <summary>The outcome of a successful statement that changed no rows.</summary>
    internal static StepOutcome Done { get; } = new(new SqlChange(0, 0, 0), null, WantsRows: false);

    /// <summary>Converts a database result.</summary>
    /// <param name="result">The result. Null means no change.</param>
    /// <param name="wantsRows">Whether the client wants the result rows.</param>
    internal static StepOutcome Of(SqlResult? result, bool wantsRows) =>
        result switch
        {
            null => Done,
            SqlFailure failure => Failed(HranaError.Of(failure)),
            _ => new StepOutcome(result, null, wantsRows),
        };

    internal static StepOutcome Failed(HranaError error) => new(null, error, WantsRows: false);
}

/// <summary>A cursor entry: the beginning of a step, a row, the end of a step, or a step's error.</summary>
/// <param name="Step">The step's index.</param>
/// <param name="Outcome">The step's outcome.</param>
/// <param name="Row">The row's index, or <see cref="Begin"/> or <see cref="End"/>.</param>
internal readonly record struct HranaEntry(int Step, StepOutcome Outcome, int Row)
{
    internal const int Begin = -1;
    internal const int End = -2;

    /// <summary>Whether this is the last entry of its step.</summary>
    internal bool IsLast => Row == End;

    /// <summary>Returns the entries of consecutive steps. A skipped step has none.</summary>
    internal static IEnumerable<HranaEntry> Of(int firstStep, StepOutcome[] outcomes) =>
        outcomes.SelectMany((outcome, offset) => Of(firstStep + offset, outcome));

    private static IEnumerable<HranaEntry> Of(int step, StepOutcome outcome)
    {
        if (outcome.Result is not null)
        {
            yield return new HranaEntry(step, outcome, Begin);
            foreach (HranaEntry row in RowsOf(step, outcome))
            {
                yield return row;
            }
        }

        if (outcome.Result is not null || outcome.Error is not null)
        {
            yield return new HranaEntry(step, outcome, End);
        }
    }

    /// <summary>Returns the row entries for a step's result, or for one chunk of a streamed result.</summary>
    internal static IEnumerable<HranaEntry> RowsOf(int step, StepOutcome outcome)
    {
        int rows = outcome is { Result: SqlRows found, WantsRows: true } ? found.Count : 0;
        for (int row = 0; row < rows; row++)
        {
            yield return new HranaEntry(step, outcome, row);
        }
    }
}
