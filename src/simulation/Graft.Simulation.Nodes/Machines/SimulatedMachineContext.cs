using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>The environment of a state machine under test.</summary>
/// <param name="Disk">A private directory on the simulated host's disk.</param>
/// <param name="Time">The simulated process's clocks.</param>
internal sealed record SimulatedMachineContext(IDisk Disk, TimeProvider Time);
