using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>A list machine that stores its state on a separate disk, and resumes from that state at startup.</summary>
/// <param name="history">Notified of each command.</param>
/// <param name="node">The name of the owning node.</param>
/// <param name="state">The state that outlives the process.</param>
/// <param name="pause">Delays an operation, to simulate a slow state machine.</param>
/// <param name="write">Delays writing a snapshot, to simulate a large state.</param>
internal class StoredListMachine(
    CommandHistory history,
    string node,
    StoredState state,
    Func<Task> pause,
    Func<Task> write
) : ListMachine(history, node, pause, write), IDiskStateMachine
{
    public LogIndex Durable => state.Durable;

    public async ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        await PauseAsync();
        Begin(state.Last.Length);
        return [.. state.Last.Rows.Select(static row => new StateRow(Convert.FromHexString(row.Key), row.Value))];
    }

    public virtual async ValueTask CommitAsync(StateCommit commit)
    {
        await PauseAsync();
        state.Commit(Length, commit);
    }

    public virtual async ValueTask CheckpointAsync()
    {
        await PauseAsync();
        state.Checkpoint();
    }

    public bool TryLeaveOpen() => Length % 4 != 0;

    // An arbitrary rule. Any rule works, as long as all nodes use the same one.
    public bool StandsAlone(ReadOnlyMemory<byte> command) => command.Length % 16 == 7;
}
