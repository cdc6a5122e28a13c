namespace Graft.Simulation.Nodes;

internal enum ProcessState
{
    Running,

    /// <summary>The process is suspended, and its work is queued.</summary>
    Paused,

    /// <summary>The process never runs again.</summary>
    Dead,
}
