using System.ComponentModel;

namespace Graft.Simulation.Disks;

/// <summary>The content that a lost sector reads as.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LostSectorContent
{
    Zeros,

    /// <summary>The durable content from before the file's last flush.</summary>
    Old,
}
