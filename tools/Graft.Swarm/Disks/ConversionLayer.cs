using System.Globalization;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Complete SQL nodes that convert a database with statement replication, under faults.</summary>
internal sealed class ConversionLayer() : CountingLayer("convert")
{
    internal override string TraceName => "events (seconds, used disk space of each node, event)";

    internal override string Simulated =>
        string.Create(CultureInfo.InvariantCulture, $"{CountOf("converted")} conversions");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        var random = new SeededRandom(~seed);
        SqlRules rules = RuleSets.All[random.Next(0, RuleSets.LastForStatements.Number - 1)];
        int database = random.Next(4, 32);
        int capacity = (8 * database) + 400;
        var plan = new DiskPlan(
            random.Chance(200) ? 1 : 3,
            database,
            capacity,
            capacity,
            Grows: false,
            HasReaders: false
        );
        using var cluster = new DiskCluster(plan, seed, trace) { StatementRules = rules, HoldsConversion = true };
        cluster.Run(new ConversionWorkload(cluster, plan).RunAsync);
        return Conclude(seed, $"{RuleSetLabel.Of(rules.Number)}, {plan}", cluster.Loop, cluster.Counts);
    }
}
