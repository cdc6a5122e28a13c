namespace Graft.Sqlite;

/// <summary>The header of a <see cref="SqlCommandKind.Statements"/> command.</summary>
/// <param name="AllOrNothing">Whether the first error rolls back all statements.</param>
/// <param name="BindStrictly">Whether an unused parameter is an error.</param>
/// <param name="StepBudget">The budget in steps. Always positive.</param>
/// <param name="AnswerBytesMax">
/// The result size limit, at least <see cref="SqlFormat.AnswerBytesMin"/>. Capped at
/// <see cref="SqlFormat.CommandAnswerBytesMax"/>, except in a call of an interactive transaction.
/// </param>
internal readonly record struct SqlCommandHead(
    bool AllOrNothing,
    bool BindStrictly,
    long StepBudget,
    int AnswerBytesMax
)
{
    /// <inheritdoc cref="SqlRequest.TimeLimit"/>
    internal TimeSpan TimeLimit { get; init; }

    /// <summary>Whether the items specify expected row counts, which implies all-or-nothing.</summary>
    internal bool ExpectsRowCounts { get; init; }

    /// <inheritdoc cref="SqlRequest.IsDryRun"/>
    internal bool IsDryRun { get; init; }
}
