namespace Graft.Server;

/// <summary>The condition under which a batch step runs.</summary>
internal abstract record HranaCondition
{
    /// <summary>Evaluates the condition.</summary>
    /// <param name="steps">
    /// The outcome of each earlier step: true for success, false for failure, null for a skipped step.
    /// </param>
    /// <param name="isAutocommit">Whether no transaction is open.</param>
    internal abstract bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit);

    /// <summary>True if the given step succeeded.</summary>
    internal sealed record Ok(long Step) : HranaCondition
    {
        internal override bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit) =>
            Step >= 0 && Step < steps.Count && steps[(int)Step] is true;
    }

    /// <summary>True if the given step failed.</summary>
    internal sealed record Error(long Step) : HranaCondition
    {
        internal override bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit) =>
            Step >= 0 && Step < steps.Count && steps[(int)Step] is false;
    }

    internal sealed record Not(HranaCondition Condition) : HranaCondition
    {
        internal override bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit) =>
            !Condition.Holds(steps, isAutocommit);
    }

    internal sealed record And(IReadOnlyList<HranaCondition> Conditions) : HranaCondition
    {
        internal override bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit) =>
            Conditions.All(condition => condition.Holds(steps, isAutocommit));
    }

    internal sealed record Or(IReadOnlyList<HranaCondition> Conditions) : HranaCondition
    {
        internal override bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit) =>
            Conditions.Any(condition => condition.Holds(steps, isAutocommit));
    }

    internal sealed record IsAutocommit : HranaCondition
    {
        internal override bool Holds(IReadOnlyList<bool?> steps, bool isAutocommit) => isAutocommit;
    }
}
