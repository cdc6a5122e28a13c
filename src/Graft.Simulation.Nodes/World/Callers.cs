using System.Collections.Immutable;
using Graft.Client;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The clients and embedding applications that call the simulated nodes, with their requests and results.
/// </summary>
internal sealed class Callers
{
    private long _numbers;

    internal List<(GraftClient Client, SimulatedProcess Process)> Clients { get; } = [];

    /// <summary>The node addresses that the callers were started with.</summary>
    internal ImmutableArray<NodeAddress> Seeds { get; set; } = [];

    /// <summary>The calls in progress, by number.</summary>
    internal SortedDictionary<long, Call> Open { get; } = [];

    /// <summary>The writes whose outcome is unknown to their caller.</summary>
    internal List<IndeterminateWrite> Unsettled { get; } = [];

    /// <summary>The names of the processes that have had a write acknowledged.</summary>
    internal SortedSet<string> Served { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether callers have stopped starting new calls.</summary>
    internal bool AreDone { get; set; }

    internal long NextNumber() => ++_numbers;

    /// <summary>Counts a process's calls in progress.</summary>
    internal int CountOpen(SimulatedProcess process) => Open.Values.Count(call => call.Process == process);
}
