using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <content>Faults that affect the on-disk state of the simulation's own state machine.</content>
public sealed partial class NodeWorld
{
    // The number of faults per thousand that are replaced by a fault of an on-disk state.
    private const int StateFaultsPerMille = 120;

    // A separate random stream, so that these faults don't change the random choices of seeds without on-disk states.
    private readonly SeededRandom _stateFaults;

    private NodeFault? DrawStateFault() =>
        !_settings.HasStateFaults
        || !_options.IsStateStored
        || _settings.Subject is not null
        || !_stateFaults.Chance(StateFaultsPerMille)
            ? null
        : _stateFaults.Chance(500) ? NodeFault.StateError
        : NodeFault.StateRot;

    private void FailState(SimulatedNode node, StoredState state)
    {
        Trace(node.Name, "a future commit or checkpoint of the on-disk state will fail");
        state.CallsUntilError = _faults.Next(1, 20);
    }

    private void RotState(SimulatedNode node, StoredState state)
    {
        Trace(node.Name, "on-disk state is corrupted");
        state.IsCorrupted = true;
        Mark(NodeMark.StateRotted);
    }

    /// <summary>Leaves a halted node running for a while, as an operator would, and then restarts it.</summary>
    private void RestartHaltedLater(SimulatedNode node, StoredState state)
    {
        Mark(NodeMark.ApplyHaltedByDisk);
        if (state.IsGivenUp)
        {
            Mark(NodeMark.StateGivenUp);
        }

        (int incarnation, TimeSpan delay) = (node.StartCount, Around(_faults, TimeSpan.FromSeconds(3)));
        _loop.Root.Start(async () =>
        {
            await DelayAsync(delay);
            if (node.StartCount != incarnation || node.IsRetired || node.State is NodeState.Down or NodeState.Stopping)
            {
                return;
            }

            if (node.Running is not null && _faults.Chance(500))
            {
                Restart(node);
            }
            else
            {
                End(node, isPowerLost: false, Around(_faults, TimeSpan.FromSeconds(1)));
            }
        });
    }

    /// <summary>
    /// Cancels any scheduled failure of the on-disk state, and kills the node if recovery requires a restart.
    /// </summary>
    private void HealState(SimulatedNode node)
    {
        if (node.Stored is not { } state)
        {
            return;
        }

        state.CallsUntilError = 0;
        if ((state.HasFailed || state.IsCorrupted) && node.State != NodeState.Down)
        {
            GoDown(node, isPowerLost: false);
        }
    }
}
