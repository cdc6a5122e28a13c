using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <content>Faults of the disk on which the built-in state machine stores its state.</content>
public sealed partial class NodeWorld
{
    // Of a thousand faults, how many are replaced by a fault of a state.
    private const int StateFaultsPerMille = 120;

    // A generator of its own, so that seeds without stored states draw what they would without these faults.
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
        Trace(node.Name, "the disk of its state will fail in a call");
        state.CallsUntilError = _faults.Next(1, 20);
    }

    private void RotState(SimulatedNode node, StoredState state)
    {
        Trace(node.Name, "its state is corrupted");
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

        (int life, TimeSpan delay) = (node.StartCount, Around(_faults, TimeSpan.FromSeconds(3)));
        _loop.Root.Start(async () =>
        {
            await DelayAsync(delay);
            if (node.StartCount != life || node.IsRetired || node.State is NodeState.Down or NodeState.Stopping)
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

    /// <summary>Ends the faults of a state, and stops a node that needs a restart to recover from one.</summary>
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
