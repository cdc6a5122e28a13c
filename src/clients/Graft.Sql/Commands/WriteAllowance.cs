namespace Graft.Sqlite;

/// <summary>Encodes a request for more time in the number that carries a write's step budget.</summary>
/// <remarks>
/// Each unit of 1,000 steps above <see cref="SqlRequest.StepBudgetMax"/> stands for one second. All releases cap the
/// budget that they receive from a client, so a cluster without a time limit grants the maximum budget instead.
/// </remarks>
internal static class WriteAllowance
{
    /// <summary>The most time that a request can ask for.</summary>
    internal static readonly TimeSpan TimeMax = TimeSpan.FromHours(1);

    /// <summary>Returns whether a time limit replaces a budget. Clients choose these two by themselves.</summary>
    internal static bool IsStandard(long steps) => steps is SqlRequest.DefaultStepBudget or >= SqlRequest.StepBudgetMax;

    /// <summary>Returns the nearest budget that a time limit doesn't replace.</summary>
    internal static long Enforced(long steps) =>
        IsStandard(TransactionCodec.Budget(steps)) ? TransactionCodec.Budget(steps) - SqlFormat.StepsPerUnit : steps;

    /// <summary>Combines a step budget and a requested time, which is zero if there is none.</summary>
    /// <exception cref="ArgumentException">The time is out of range, or is combined with a custom budget.</exception>
    internal static long Encode(long steps, TimeSpan timeLimit)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeLimit, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeLimit, TimeMax);
        return timeLimit == TimeSpan.Zero ? Math.Clamp(steps, 0, SqlRequest.StepBudgetMax)
            : IsStandard(steps)
                ? SqlRequest.StepBudgetMax + ((long)Math.Ceiling(timeLimit.TotalSeconds) * SqlFormat.StepsPerUnit)
            : throw new ArgumentException("Set either TimeLimit or StepBudget, not both.", nameof(timeLimit));
    }

    /// <summary>Returns the requested time in the output of <see cref="Encode"/>; zero if there is none.</summary>
    internal static TimeSpan TimeOf(long encoded) =>
        (encoded - SqlRequest.StepBudgetMax) / SqlFormat.StepsPerUnit is > 0 and var seconds
        && seconds <= TimeMax.TotalSeconds
            ? TimeSpan.FromSeconds(seconds)
            : TimeSpan.Zero;
}
