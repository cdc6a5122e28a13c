namespace Graft.Simulation.Disks;

/// <summary>A change that is in the cache but not yet durable. Immutable, so that forks can share it.</summary>
internal sealed class PendingChange
{
    /// <summary>The sequence number among all changes to the disk.</summary>
    internal required long Serial { get; init; }

    internal required PendingKind Kind { get; init; }

    /// <summary>The file or directory whose flush makes this change durable.</summary>
    internal required int Owner { get; init; }

    /// <summary>The owner's path at the time of the change.</summary>
    internal required string Path { get; init; }

    /// <summary>The file that receives the data. Differs from the owner only if the write is misdirected.</summary>
    internal int Target { get; init; }

    internal long Offset { get; init; }

    internal byte[] Data { get; init; } = [];

    internal long Length { get; init; }

    internal string Name { get; init; } = "";

    internal string NewName { get; init; } = "";

    internal Entry Entry { get; init; }

    /// <summary>For the unlink half of a move between directories, the matching link.</summary>
    internal PendingChange? Partner { get; init; }

    internal bool IsName => Kind is PendingKind.Link or PendingKind.Unlink or PendingKind.Move;

    internal PendingItem Describe(int index, int sectorBytes)
    {
        string shown = Kind switch
        {
            PendingKind.Link or PendingKind.Unlink => Under(Name),
            PendingKind.Move => $"{Under(Name)} -> {Under(NewName)}",
            PendingKind.Data or PendingKind.Length => Path,
        };
        long bytes = Kind == PendingKind.Length ? Length : Data.Length;
        return new PendingItem(index, Kind, shown, Offset, bytes, SectorCount(sectorBytes));
    }

    internal int SectorCount(int sectorBytes) =>
        Data.Length == 0 ? 1 : (int)(((Offset + Data.Length - 1) / sectorBytes) - (Offset / sectorBytes)) + 1;

    private string Under(string name) => Path.Length == 0 ? name : $"{Path}/{name}";
}
