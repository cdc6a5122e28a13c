namespace Graft.Sqlite;

/// <summary>Decides whether steps or time limit the statements of one writer connection.</summary>
/// <param name="rules">The connection's rule set.</param>
/// <param name="setting">
/// The value of <see cref="ClusterSetting.WriteTimeLimit"/> in the connection's database. Reading it from there makes
/// a later replay of a write use the same budget and query plans.
/// </param>
internal sealed class WriteLimits(SqlRules rules, TimeSpan setting)
{
    // One match can't be interrupted, and compares up to the product of both lengths. This many take a few seconds.
    private const long MatchedBytesMax = 1L << 32;

    private long _allowedTicks;

    internal TimeSpan Setting => setting;

    /// <summary>The size limit, which may be off; null unless the database is a named one.</summary>
    internal SizeLimit? Size { get; init; }

    internal bool IsTimed => setting > TimeSpan.Zero;

    /// <summary>How long the current request may keep others waiting; zero for no limit. Thread-safe.</summary>
    internal TimeSpan Allowed => new(Volatile.Read(ref _allowedTicks));

    /// <summary>Returns the longest <c>LIKE</c> or <c>GLOB</c> pattern that SQLite's own functions may match.</summary>
    internal static int PatternBytesFor(int valueBytes) =>
        (int)
            Math.Clamp(
                MatchedBytesMax / Math.Max(1, valueBytes),
                FixedSettings.QueryPatternBytesMax,
                FixedSettings.PatternBytesMax
            );

    /// <summary>Sets <see cref="Allowed"/> for a request.</summary>
    /// <param name="head">The request's settings.</param>
    /// <param name="isReplay">Whether this is a commit, which gets twice the time of the transaction's calls.</param>
    /// <returns>Whether the time limit replaces the step budget.</returns>
    internal bool Begin(in SqlCommandHead head, bool isReplay)
    {
        long ticks = IsTimed ? Math.Max(setting.Ticks, head.TimeLimit.Ticks) : 0;
        Volatile.Write(ref _allowedTicks, isReplay ? 2 * ticks : ticks);
        return IsTimed && WriteAllowance.IsStandard(head.StepBudget);
    }

    /// <summary>Removes the limit. Commands without statements, such as a restore, can't be split up.</summary>
    internal void End() => Volatile.Write(ref _allowedTicks, 0);

    /// <summary>Returns the error for an exceeded budget, which names the setting if that would help.</summary>
    internal string OverBudget(long steps) =>
        rules.HasClusterSettings && !IsTimed && WriteAllowance.IsStandard(steps)
            ? SqlErrors.OverStandardBudget(steps, DatabaseNames.FlagOf(Size?.State.Name))
            : SqlErrors.For(rules).OverBudget(steps);
}
