using System.Text.RegularExpressions;

namespace Graft;

/// <summary>A condition that isn't ok, tracked across evaluations.</summary>
/// <param name="Key">Unique within an evaluation, and the same for as long as the condition lasts.</param>
/// <param name="Condition">The condition as of the latest evaluation.</param>
/// <param name="Since">When the condition began, as far as this node knows.</param>
internal sealed partial record HealthProblem(string Key, Condition Condition, DateTimeOffset Since)
{
    /// <summary>The condition's own remedy, or else the catalog's as plain text.</summary>
    internal string Remedy =>
        Condition.Remedy.Length > 0 ? Condition.Remedy.TrimEnd(':') : Markup().Replace(Condition.Kind.Remedy, "");

    /// <summary>Lists the problems, most urgent first. A single voter is a choice, and is omitted.</summary>
    internal static HealthProblem[] Track(
        IEnumerable<Condition> conditions,
        IReadOnlyList<HealthProblem> before,
        DateTimeOffset now
    ) =>
        [
            .. conditions
                .Where(static each => each.State != ConditionState.Ok && each.Kind != QuorumRules.SingleVoter)
                .GroupBy(KeyOf, StringComparer.Ordinal)
                .SelectMany(same =>
                    same.Select(
                        (condition, index) =>
                        {
                            string key = index == 0 ? same.Key : $"{same.Key} {Words.Number(index + 1)}";
                            DateTimeOffset? since = before.FirstOrDefault(each => each.Key == key)?.Since;
                            return new HealthProblem(key, condition, since ?? now - condition.Duration ?? now);
                        }
                    )
                )
                .OrderByDescending(static each => each.Condition.State),
        ];

    // The keys are the released alarm IDs of /api/v1/cluster, in which the application's alarms name the machine.
    private static string KeyOf(Condition condition) =>
        condition.Member is not { } member ? condition.Id
        : ApplicationRules.Rules.Kinds.Contains(condition.Kind) ? $"{condition.Id} {member.Vitals?.Name}"
        : $"{condition.Id} {member.Id}";

    [GeneratedRegex(@"[`\[]|\]\([^)]*\)", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Markup();
}
