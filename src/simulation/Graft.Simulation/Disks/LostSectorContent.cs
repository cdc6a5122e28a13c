namespace Graft.Simulation.Disks;

/// <summary>The content that a lost sector reads as.</summary>
internal enum LostSectorContent
{
    Zeros,

    /// <summary>The durable content from before the file's last flush.</summary>
    Old,
}
