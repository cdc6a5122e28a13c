using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>The link from a group's state machine to the node's <see cref="DiskGovernor"/>. Thread-safe.</summary>
internal sealed class DiskAccount(
    DiskGovernor governor,
    GroupId group,
    Action reportShortage,
    Func<long, Task> reclaim,
    Func<long> sizeLimit
)
{
    internal DiskLedger Ledger => governor.Ledger;

    /// <summary>Measures the node's disk; null if that is impossible.</summary>
    internal Func<DiskCapacity>? MeasureNodeDisk => governor.MeasureNow;

    internal bool IsUnderPressure => governor.Pressure != DiskPressure.None;

    /// <summary>The free space that the most expensive snapshot of any group needs.</summary>
    internal long SnapshotCost => governor.Ledger.LargestSnapshotCost(except: null);

    /// <summary>The size to which the state may grow on this node.</summary>
    internal long StateBytesMax => sizeLimit();

    /// <inheritdoc cref="DiskSpace.ExplainUsage"/>
    internal string ExplainUsage() => governor.Usage?.Explain(group) ?? "";

    /// <summary>Reports that work other than a command was refused for lack of space.</summary>
    internal void ReportShortage() => reportShortage();

    /// <summary>Completes when this many bytes can be spared, or when nothing more can be reclaimed.</summary>
    internal Task ReclaimAsync(long bytes) => reclaim(bytes);
}
