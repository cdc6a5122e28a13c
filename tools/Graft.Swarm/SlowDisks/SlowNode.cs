using Graft.Network;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>A machine whose disk has a <see cref="DiskSpeed"/>.</summary>
internal sealed class SlowNode(string name, SimulatedDisk disk, DiskSpeed speed)
{
    internal string Name => name;

    internal NodeAddress Address => new(name, 4001);

    internal SimulatedDisk Disk => disk;

    internal DiskSpeed Speed => speed;

    internal SimulatedProcess? Process { get; set; }

    /// <summary>The node, or null while it is starting or down.</summary>
    internal GraftNode? Running { get; set; }

    internal GroupView? View => Running?.Group().View;
}
