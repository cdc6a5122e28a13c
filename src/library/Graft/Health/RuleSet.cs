namespace Graft;

/// <summary>The rules about one subject, and the conditions that they can report.</summary>
/// <param name="Evaluate">A pure function: it uses no clock, does no I/O and keeps no state.</param>
/// <param name="Kinds">The conditions' entries in the catalog.</param>
internal sealed record RuleSet(Func<ClusterFacts, IEnumerable<Condition>> Evaluate, ConditionKind[] Kinds);
