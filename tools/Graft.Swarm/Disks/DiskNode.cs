using Graft.Consensus;
using Graft.Network;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>A machine whose log, snapshots and database share one disk.</summary>
internal sealed class DiskNode(string name, SimulatedDisk disk, long capacity) : IDatabaseFiles
{
    internal string Name => name;

    internal NodeAddress Address => new(name, 4001);

    internal SimulatedDisk Disk { get; set; } = disk;

    /// <summary>Whether the first disk was replaced, so that the node must join through any other.</summary>
    internal bool WasWiped { get; set; }

    internal SimulatedProcess? Process { get; set; }

    internal DatabaseHost? Host { get; set; }

    /// <summary>The database, or null unless the node is running.</summary>
    internal SqliteDatabase? Database { get; set; }

    /// <summary>The space that another program occupies.</summary>
    internal long ForeignBytes { get; set; }

    public IDisk DiskOf(GroupId id) => new DiskFolder(Disk, $"{id}");

    public IEnumerable<GroupId> List() =>
        DatabaseDirectories.Parse(Disk.VisibleFiles.Select(static file => file.Split('/')[0])).Distinct();

    public void Delete(GroupId id)
    {
        string[] files = [.. Disk.VisibleFiles.Where(file => file.StartsWith($"{id}/", StringComparison.Ordinal))];
        foreach (string file in files)
        {
            // A real node renames the directory first, so a crash leaves all of the files or none.
            Disk.Delete(file);
            Disk.FlushDirectory(file[..file.LastIndexOf('/')]);
        }
    }

    internal DiskCapacity Measure() => new(Math.Max(0, capacity - ForeignBytes - Disk.UsedBytes), capacity);

    /// <summary>
    /// Lets a write exceed the capacity. A real state machine blocks its thread until there is space, which a single
    /// thread can't simulate. Everything else on the node finds the disk full until the excess is freed.
    /// </summary>
    internal void Overdraw() => Disk.QuotaBytes = Math.Max(Disk.QuotaBytes!.Value, Disk.UsedBytes) + DiskPlan.Unit;

    internal void EnforceCapacity() => Disk.QuotaBytes = capacity - ForeignBytes;
}
