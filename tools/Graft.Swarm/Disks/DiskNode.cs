using Graft.Network;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>A machine whose log, snapshots and database share one disk.</summary>
internal sealed class DiskNode(string name, SimulatedDisk disk, long capacity)
{
    internal string Name => name;

    internal NodeAddress Address => new(name, 4001);

    internal SimulatedDisk Disk => disk;

    internal SimulatedProcess? Process { get; set; }

    internal SqliteStateMachine? Machine { get; set; }

    /// <summary>The database, or null unless the node is running.</summary>
    internal SqliteDatabase? Database { get; set; }

    /// <summary>The space that another program occupies.</summary>
    internal long ForeignBytes { get; set; }

    internal DiskCapacity Measure() => new(Math.Max(0, capacity - ForeignBytes - disk.UsedBytes), capacity);

    /// <summary>
    /// Lets a write exceed the capacity. A real state machine blocks its thread until there is space, which a single
    /// thread can't simulate. Everything else on the node finds the disk full until the excess is freed.
    /// </summary>
    internal void Overdraw() => disk.QuotaBytes = Math.Max(disk.QuotaBytes!.Value, disk.UsedBytes) + DiskPlan.Unit;

    internal void EnforceCapacity() => disk.QuotaBytes = capacity - ForeignBytes;
}
