using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>Creates the state machines of a starting node.</summary>
internal sealed class MachineFactory(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    CommandHistory history,
    OtherGroups groups,
    Action<SeededRandom> disturbWrite
)
{
    // How often the leader of a state machine under test fails while it sends the parts of large effects.
    private const int DisturbedTransfersPerMille = 40;

    internal ListMachine CreateMachine(SimulatedNode node, SimulatedProcess process)
    {
        Func<Task> pause = () => PauseApplyAsync(process);
        Func<Task> write = () => PauseSnapshotAsync(process);
        return node.Stored is not { } stored ? new ListMachine(history, node.Name, pause, write)
            : options.Effects is not { } effects ? new StoredListMachine(history, node.Name, stored, pause, write)
            : new ExecutingListMachine(history, node.Name, stored, pause, write, effects, () => phase.IsCalm, log.Mark);
    }

    /// <summary>Combines the list machine with the state machine under test, if there is one.</summary>
    internal IStateMachine AddSubject(SimulatedNode node, SimulatedProcess process, ListMachine machine)
    {
        if (settings.Subject is not { } subject)
        {
            return machine;
        }

        IStateMachine used = subject.Make(
            history,
            node.Name,
            machine,
            node.Disk,
            process.Time,
            node.Kind == MemberKind.Witness,
            (happened, details) => OnExecutionEvent(node, happened, details)
        );
        node.Tested = used as TestedDiskMachine;
        return used;
    }

    internal ListMachine? OtherMachineOf(SimulatedNode node, SimulatedProcess process, GroupId id) =>
        groups.HistoryOf(id) is { } groupHistory
            ? node.OtherMachines[id] = new ListMachine(
                groupHistory,
                node.Name,
                () => PauseApplyAsync(process),
                () => PauseSnapshotAsync(process)
            )
            : null;

    private Task PauseApplyAsync(SimulatedProcess process) =>
        !phase.IsCalm && options.SlowApplies > 0 && streams.Acts.Chance(options.SlowApplies)
            ? Task.Delay(streams.Acts.Next(TimeSpan.Zero, options.SlowApplyMax), process.Time, CancellationToken.None)
            : Task.CompletedTask;

    private Task PauseSnapshotAsync(SimulatedProcess process) =>
        !phase.IsCalm && options.SnapshotTimeMax > TimeSpan.Zero
            ? Task.Delay(
                streams.Acts.Next(TimeSpan.Zero, options.SnapshotTimeMax),
                process.Time,
                CancellationToken.None
            )
            : Task.CompletedTask;

    private void OnExecutionEvent(SimulatedNode node, ExecutionEvent happened, string details)
    {
        switch (happened)
        {
            case ExecutionEvent.PartsProduced:
                if (!phase.IsCalm && streams.Acts.Chance(DisturbedTransfersPerMille))
                {
                    disturbWrite(streams.Acts.Fork());
                }

                break;
            case ExecutionEvent.Alarm:
                log.Trace(node.Name, $"state machine alarm: {details}");
                loop.Require(
                    node.Disk.HasDied || node.IsCorrupted || node.HasFilled || node.Disk.Count(DiskFault.Fail) > 0,
                    $"a state machine on a healthy disk raises no alarm: {node.Name}: {details}"
                );
                break;
            default:
                // The other events have the names of marks.
                log.Mark(happened.ToString());
                break;
        }
    }
}
