namespace Graft.Sqlite;

/// <summary>The cost of compiling a piece of SQL, estimated from its text and the schema.</summary>
/// <param name="Work">The cost in steps that would take about as long to run.</param>
/// <param name="Words">
/// The number of words (tokens), including those of the referenced views and tables. This bounds the number of values
/// held at once.
/// </param>
/// <param name="Tables">The number of tables joined.</param>
/// <param name="Depth">The nesting depth of views and common table expressions.</param>
/// <param name="Longest">
/// The length of the longest literal in bytes. For a CREATE statement, the length of the whole statement, because the
/// text is stored.
/// </param>
internal readonly record struct SqlCost(long Work, long Words, int Tables, int Depth, int Longest)
{
    /// <summary>The cost of a plain table reference.</summary>
    internal static readonly SqlCost Table = new(0, 0, 1, 0, 0);

    // Sums saturate at this value, because nested views could overflow the word count.
    internal const long Max = 1L << 40;

    /// <summary>Marks a statement that must not run, regardless of the budget.</summary>
    internal static readonly SqlCost Fatal = new(Max, 0, 1, 2 * SqlMeasure.DepthMax * SqlMeasure.DepthMax, 0);

    /// <summary>Marks a statement that would take SQLite practically forever to compile.</summary>
    internal static readonly SqlCost Endless = new(Max, 0, 1, 0, 0);

    /// <summary>Marks a table whose generated columns depend on each other too deeply for SQLite to compile.</summary>
    internal static readonly SqlCost DeepColumns = new(Max, 0, 1, 100 * SqlMeasure.DepthMax, 0);

    /// <summary>The frames of the triggers that a statement fires; null if their memory isn't limited.</summary>
    internal TriggerFrames? Frames { get; init; }

    /// <summary>
    /// The minimum value length limit, in bytes, that the statement runs with at any level of <see cref="EntryMeter"/>.
    /// </summary>
    internal int MinValueBytes { get; init; }

    /// <summary>
    /// The number of nested <c>SELECT</c>s once all views and common table expressions are expanded, including the
    /// outermost one.
    /// </summary>
    internal int Nesting { get; init; }

    /// <summary>
    /// Whether subqueries are nested too deeply. SQLite's time to compile them grows with the cube of their depth, and
    /// can't be interrupted (columnTypeImpl in select.c).
    /// </summary>
    internal bool HasDeepSubqueries => Nesting - 1 > SqlMeasure.NestingMax;

    /// <summary>Returns the error for a query that is too expensive to compile; null if it isn't.</summary>
    internal string? FindQueryError() =>
        Work > SqlRequest.StepBudgetMax || Depth > SqlMeasure.DepthMax ? QueryErrors.TooExpensive
        : HasDeepSubqueries ? SqlErrors.SubqueriesTooDeep
        : null;

    /// <summary>Combines this cost with that of another piece at the same nesting level.</summary>
    internal SqlCost With(in SqlCost other) =>
        new(
            Math.Min(Max, Work + other.Work),
            Math.Min(Max, Words + other.Words),
            Tables,
            Math.Max(Depth, other.Depth),
            Math.Max(Longest, other.Longest)
        )
        {
            Nesting = Math.Max(Nesting, other.Nesting),
        };
}
