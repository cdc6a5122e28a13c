namespace Graft;

/// <summary>Checks that the nodes agree on the settings that must be the same everywhere.</summary>
/// <remarks>A difference only warns, because a rolling restart that changes a setting must pass its checks.</remarks>
internal static class SharedSettingRules
{
    internal static readonly Fact ElectionTimeout = new("election-timeout");
    internal static readonly Fact Databases = new("run-databases");
    internal static readonly Fact Directories = new("run-directories");
    internal static readonly Fact Excludes = new("run-excludes");
    internal static readonly Fact Ports = new("run-ports");

    internal static readonly ConditionKind Differ = new(
        "settings-differ",
        HealthQuestion.Write,
        "The voters have different election timeouts, or different databases, directories, exclusions or application "
            + "ports under `graft run`.",
        "Finish the rolling restart, or correct the node that differs."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Differ]);

    private const string LacksFiles = "the application may lack files after a failover";

    private static readonly (Fact Fact, string Name, string Effect)[] Settings =
    [
        (ElectionTimeout, "--election-timeout", "a failover can take as long as the longest timeout"),
        (Databases, "--database", "the application may not start after a failover"),
        (Directories, "--files", LacksFiles),
        (Excludes, "--exclude", LacksFiles),
        (Ports, "application ports", "the application may be unreachable after a failover"),
    ];

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        List<ClusterFacts.Report> voters = facts.Reports.FindAll(static each => each.Member.Member.IsVoter);
        foreach ((Fact fact, string name, string effect) in Settings)
        {
            string[] values =
            [
                .. from same in voters.GroupBy(each => fact.Text(each.Vitals), StringComparer.Ordinal)
                where same.Key is not null
                select $"{MemberText.Names(same)}: {(same.Key is "" ? "none" : same.Key)}",
            ];
            if (values.Length > 1)
            {
                string reason = $"the nodes differ in {name}";
                yield return Differ
                    .Warning($"{reason} ({string.Join("; ", values)})", $"{effect}. Use the same value on every node")
                    .Announced(reason);
            }
        }
    }
}
