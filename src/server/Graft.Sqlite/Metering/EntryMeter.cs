namespace Graft.Sqlite;

/// <summary>
/// Tracks an entry's budget and usage in steps of SQLite's virtual machine (docs/internals/sqlite.md, <i>Costs</i>).
/// </summary>
/// <remarks>
/// A step that copies a megabyte costs far more than a trivial one. SQLite does not report how much a step copies, but
/// no value can exceed the connection's length limit. So a statement runs with a low limit unless it is known to need
/// more. If the limit is too low, the entry is retried at the next level, where the limit is four times as high and
/// each step counts four times as much.
/// </remarks>
internal sealed class EntryMeter
{
    private const int SmallestBytes = 4096;

    /// <summary>The maximum total size in bytes of the values that a statement may hold at once.</summary>
    internal const long MemoryBytes = 2L << 30;

    // Takes years to use up, and leaves room for the factors that callers apply.
    private const long Unlimited = 1L << 55;

    private long _budget;
    private long _total;
    private long _retained;

    /// <summary>The steps used so far.</summary>
    internal long Used { get; private set; }

    /// <summary>Whether the budget is exceeded.</summary>
    internal bool IsSpent => Used > _total;

    internal long Left => Math.Max(0, _total - Used);

    /// <summary>The steps available to one compilation or function call, which a time limit can't interrupt.</summary>
    internal long LeftAtOnce => Math.Min(_budget, Left);

    /// <summary>
    /// Returns the maximum length of a string, blob or row at a level: 4 KiB at level 0, and four times as much at each
    /// further level.
    /// </summary>
    internal static int BytesAt(int level) => SmallestBytes << (2 * level);

    /// <summary>
    /// Returns the value length limit for a statement that can hold the given number of values, capped at the given
    /// maximum.
    /// </summary>
    internal static int BytesFor(long words, int maxBytes) => (int)Math.Min(maxBytes, MemoryBytes / Math.Max(1, words));

    /// <summary>
    /// Returns the lowest level, starting from the given one, that admits a value of this length; the last level if
    /// none does.
    /// </summary>
    internal static int LevelFor(long bytes, int from, int last)
    {
        while (from < last && BytesAt(from) < bytes)
        {
            from++;
        }

        return from;
    }

    /// <summary>Starts metering an entry.</summary>
    /// <param name="budget">The step budget.</param>
    /// <param name="isTimed">Whether the budget applies only to costs that a time limit doesn't bound.</param>
    internal void Begin(long budget, bool isTimed) =>
        (_budget, _total, _retained, Used) = (budget, isTimed ? Unlimited : budget, 0, 0);

    /// <summary>Charges for an operation that can't be interrupted.</summary>
    internal void PayAtOnce(long steps)
    {
        Used += steps;
        _total = steps > _budget ? _budget : _total;
    }

    /// <summary>Charges for work whose results stay in memory.</summary>
    internal void PayRetained(long steps)
    {
        (Used, _retained) = (Used + steps, _retained + steps);
        _total = _retained > _budget ? _budget : _total;
    }

    /// <summary>Returns the number of steps that can still run at a level.</summary>
    internal long StepsLeft(int level) => Left >> (2 * level);

    /// <summary>Charges a cost that is the same at every level.</summary>
    internal void Pay(long steps) => Used += steps;

    /// <summary>Charges the steps of a statement that ran at a level.</summary>
    internal void PaySteps(long steps, int level) => Used += steps << (2 * level);

    /// <summary>Resets <see cref="Used"/> to an earlier value.</summary>
    internal void ResetTo(long used) => Used = used;

    /// <summary>
    /// Sets the usage to exactly the budget, because any overrun depends on where the statement was interrupted.
    /// </summary>
    internal void Spend() => Used = _budget;
}
