namespace Graft;

/// <summary>
/// A state machine that must be initialized with the cluster, node and group before any other call.
/// </summary>
internal interface IMachineStart
{
    ValueTask StartAsync(MachineContext context);
}
