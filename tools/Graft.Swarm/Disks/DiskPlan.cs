using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>The options of a seed. Sizes are in units, and a unit stands for one MiB of a real node.</summary>
/// <param name="Nodes">The number of nodes.</param>
/// <param name="Database">The size of the data that is never deleted.</param>
/// <param name="Capacity">The size of each disk.</param>
/// <param name="FirstCapacity">The size of the first leader's disk, which may be larger.</param>
/// <param name="Grows">Whether bulk inserts may take the database beyond the documented ratio.</param>
/// <param name="HasReaders">Whether clients leave transactions open.</param>
internal sealed record DiskPlan(int Nodes, int Database, int Capacity, int FirstCapacity, bool Grows, bool HasReaders)
{
    internal const int Unit = 8 << 10;

    /// <summary>A row fills a page.</summary>
    internal const int RowsPerUnit = Unit / 4096;

    internal static DiskPlan Draw(ulong seed)
    {
        var random = new SeededRandom(~seed);
        int nodes = random.Chance(500) ? 1 : 3;
        int database = random.Next(16, nodes == 1 ? 160 : 80);

        // Most seeds have exactly the documented disk size.
        int capacity = (4 * database) + 200 + (random.Chance(250) ? random.Next(0, 2 * database) : 0);
        int first = nodes > 1 && random.Chance(250) ? 3 * capacity : capacity;
        return new DiskPlan(nodes, database, capacity, first, random.Chance(500), random.Chance(500));
    }
}
