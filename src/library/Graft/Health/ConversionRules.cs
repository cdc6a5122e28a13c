using Graft.Network;

namespace Graft;

/// <summary>Checks the conversion of old SQLite databases.</summary>
internal static class ConversionRules
{
    internal static readonly ConditionKind Conversion = new(
        "conversion",
        HealthQuestion.Write,
        "A database has old SQL rules or replicates statements, so it refuses some requests. The condition is failing "
            + "if something blocks the conversion.",
        "Remove the [obstacle](../server/replication-modes.md)."
    );

    /// <summary>What blocks the conversion of a database, with the database's name and the remedy.</summary>
    internal static readonly Fact Blocked = new("conversion-blocked");

    internal static readonly RuleSet Rules = new(Evaluate, [Conversion]);

    private const string Help = "graft help replication-modes";

    // A database that awaits its conversion without a known obstacle.
    private static readonly Fact Pending = new("conversion-pending");

    /// <summary>Adds a database that awaits its conversion to a report, unless the report has a similar one.</summary>
    /// <param name="vitals">The node's report.</param>
    /// <param name="database">The database, as the subject of a sentence.</param>
    /// <param name="obstacle">What blocks the conversion, and the remedy; null if nothing is known to.</param>
    internal static NodeVitals AddTo(NodeVitals vitals, string database, string? obstacle)
    {
        (Fact fact, string text) = obstacle is null
            ? (Pending, database)
            : (Blocked, $"{database} can't be converted: {obstacle}");
        return fact.Text(vitals) is null ? fact.Set(vitals, text) : vitals;
    }

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        // The nodes word the same obstacle differently, and only the leader knows why its attempt failed.
        if (Find(facts, Blocked) is { } blocked)
        {
            yield return Conversion.Failing(
                blocked,
                "until then, transactions and writes through SQL connections can be refused. Queries, backups, "
                    + "membership changes and plain writes work",
                Help
            );
        }
        else if (ReplicatesStatementsOnOlderRelease(facts) && !facts.HasProgram)
        {
            yield return Conversion.Warning(
                "the cluster replicates statements, under which upgraded nodes refuse transactions",
                "switch to effects replication before the upgrade, at a time of your choice:",
                $"graft configuration set replication=effects --dry-run{facts.CommandSuffix}"
            );
        }
        else if (Find(facts, Pending) is { } database)
        {
            string reason = $"{database} is waiting for its conversion";
            yield return Conversion
                .Warning(reason, "only an upgraded leader converts a database, and some requests wait for that", Help)
                .Announced(reason);
        }
    }

    private static string? Find(ClusterFacts facts, Fact fact) =>
        facts.Reports.Select(each => fact.Text(each.Vitals)).OfType<string>().FirstOrDefault();

    // An older release doesn't convert a database by itself, and reports neither fact.
    private static bool ReplicatesStatementsOnOlderRelease(ClusterFacts facts) =>
        !facts.Reports.Exists(static each => each.Vitals.ReplicatesEffects == true)
        && facts.Reports.Exists(static each =>
            each.Vitals.ReplicatesEffects == false && Pending.Text(each.Vitals) is null
        );
}
