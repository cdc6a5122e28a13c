namespace Graft.Simulation.Disks;

/// <summary>The characteristics of the simulated disk and file system.</summary>
internal sealed class SimulatedDiskOptions
{
    /// <summary>The granularity of torn writes, in bytes. Must be positive, and is typically 512 or 4096.</summary>
    /// <remarks>
    /// The default is 512, because a smaller sector size produces more states, including all those of 4096-byte
    /// sectors.
    /// </remarks>
    public int SectorBytes { get; init; } = 512;

    /// <summary>Which subsets of pending metadata can survive a power loss.</summary>
    /// <remarks>The default is Ordered, like the file systems that Graft runs on.</remarks>
    public JournalOrder Journal { get; init; } = JournalOrder.Ordered;

    /// <summary>Which data reads return after a failed flush.</summary>
    /// <remarks>The default is Kept, which is ext4's behavior and the more dangerous one.</remarks>
    public FailedFlushView FailedFlush { get; init; } = FailedFlushView.Kept;

    /// <summary>The number of recent calls to keep for failure reports.</summary>
    /// <remarks>The default is 0, because formatting the text costs more than everything else here.</remarks>
    public int TraceLines { get; init; }
}
