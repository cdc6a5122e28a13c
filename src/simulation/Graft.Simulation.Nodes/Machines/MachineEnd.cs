namespace Graft.Simulation.Nodes;

/// <summary>Disposes a state machine as a node does, if it is disposable.</summary>
internal readonly struct MachineEnd(IStateMachine machine) : IAsyncDisposable
{
    public async ValueTask DisposeAsync()
    {
        if (machine is IAsyncDisposable waiting)
        {
            await waiting.DisposeAsync();
        }
        else
        {
            (machine as IDisposable)?.Dispose();
        }
    }
}
