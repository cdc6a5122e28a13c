using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Decides when the next fault occurs, and of which kind.</summary>
internal sealed class FaultSchedule(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    RunLog log
)
{
    // The number of faults per thousand that are replaced by a fault of an on-disk state.
    private const int StateFaultsPerMille = 120;

    /// <summary>The number of faults generated, including omitted ones.</summary>
    internal int FaultsDrawn { get; private set; }

    internal async Task InjectFaultsAsync(Action<NodeFault> inject)
    {
        while (!phase.IsCalm)
        {
            SeededRandom own = streams.FaultSeeds.Fork();
            await loop.DelayAsync(own.Around(options.FaultPause));
            if (
                !phase.IsCalm
                && (DrawStateFault() ?? options.Draw(own)) is { } fault
                && (settings.Faults is not { } kept || kept.Contains(FaultsDrawn + 1))
            )
            {
                streams.Faults = own;
                log.Trace("world", $"fault {FaultsDrawn + 1}: {fault}");
                inject(fault);
            }

            FaultsDrawn++;
        }
    }

    private NodeFault? DrawStateFault() =>
        !settings.HasStateFaults
        || !options.IsStateStored
        || settings.Subject is not null
        || !streams.StateFaults.Chance(StateFaultsPerMille)
            ? null
        : streams.StateFaults.Chance(500) ? NodeFault.StateError
        : NodeFault.StateRot;
}
