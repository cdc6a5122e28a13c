namespace Graft.Simulation.Nodes;

/// <summary>A call in progress.</summary>
internal sealed record Call(
    long Number,
    string What,
    SimulatedProcess Process,
    int Floor,
    long Begun,
    long Deadline,
    long PausedBefore
);
