using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Checks whether the members' memory budgets can hold another named database. Thread-safe.</summary>
/// <remarks>
/// The check precedes the proposal, and isn't a replicated decision. Concurrent creations may therefore exceed the
/// capacity slightly, and a member that is down counts with the budget that it last reported to this node.
/// </remarks>
/// <param name="own">This node's budget; null if it has none.</param>
/// <param name="time">The clock.</param>
/// <param name="askPeers">Returns the reports of the other members.</param>
internal sealed class MemoryCapacity(long? own, TimeProvider time, Func<Task<MemberReport[]>> askPeers)
{
    // Health reports are too expensive to collect for each of many creations.
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(10);

    private volatile Reports? _known;

    /// <summary>The number of named databases that fit this node's budget.</summary>
    internal int OfThisNode => MemoryShares.Of(own).Databases;

    /// <summary>Returns why a cluster can't have this many named databases; null if it can.</summary>
    internal async Task<string?> FindProblemAsync(int databases)
    {
        long needed = MemoryShares.TotalFor(databases);
        if (own < needed)
        {
            return Describe("this node", own.Value, databases);
        }

        if (needed == MemoryShares.TotalMin)
        {
            return null;
        }

        // A refusal always uses new reports, because the operator may just have raised the budget.
        Reports? known = _known;
        if (known is null || time.GetElapsedTime(known.At) > ReportLifetime || known.Budgets.Values.Any(IsTooSmall))
        {
            MemberReport[] reports = await askPeers();
            _known = known = new Reports(
                time.GetTimestamp(),
                reports.ToDictionary(
                    static report => report.Node,
                    report =>
                        report.Vitals is { } vitals
                            ? MachineRules.MemoryBudget.Number(vitals)
                            : known?.Budgets.GetValueOrDefault(report.Node)
                )
            );
        }

        return known.Budgets.FirstOrDefault(each => IsTooSmall(each.Value)) is { Value: { } budget, Key: var node }
            ? Describe($"member {node}", budget, databases)
            : null;

        bool IsTooSmall(long? total) => total < needed;
    }

    private static string Describe(string node, long budget, int databases) =>
        $"the memory budget of {node} ({budget >> 20} MiB) holds only {new MemoryShares(budget).Databases} named "
        + $"databases. Raise --memory to at least {(MemoryShares.TotalFor(databases) >> 20) + 1}MiB on all nodes "
        + "(2GiB holds 1,000), or drop a database.";

    private sealed record Reports(long At, Dictionary<NodeId, long?> Budgets);
}
