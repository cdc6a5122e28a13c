namespace Graft;

/// <summary>An entry in the catalog of conditions, from which the table in the documentation is generated.</summary>
/// <param name="Id">The stable ID, which appears in JSON, metrics and the log.</param>
/// <param name="Question">The question that the condition helps to answer.</param>
/// <param name="Meaning">When the condition is not ok, in Markdown.</param>
/// <param name="Remedy">What to do about it, in Markdown.</param>
internal sealed record ConditionKind(string Id, HealthQuestion Question, string Meaning, string Remedy)
{
    internal Condition Ok(string reason, string remedy = "", string command = "") =>
        In(ConditionState.Ok, reason, remedy, command);

    internal Condition Warning(string reason, string remedy = "", string command = "") =>
        In(ConditionState.Warning, reason, remedy, command);

    internal Condition Unknown(string reason, string remedy = "", string command = "") =>
        In(ConditionState.Unknown, reason, remedy, command);

    internal Condition Failing(string reason, string remedy = "", string command = "") =>
        In(ConditionState.Failing, reason, remedy, command);

    internal Condition In(ConditionState state, string reason, string remedy = "", string command = "") =>
        new(this, state, reason.TrimEnd('.'), remedy, command);
}
