using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A pending disk write: a persist request with its payloads.</summary>
public sealed class DiskWrite
{
    internal DiskWrite(PersistOrder order, LogEntry[] entries, SnapshotImage? install)
    {
        Order = order;
        Entries = entries;
        Install = install;
    }

    public PersistOrder Order { get; }

    public LogEntry[] Entries { get; }

    public SnapshotImage? Install { get; }

    /// <summary>
    /// Whether the write contains commands, which a full disk rejects. No-ops and configurations always fit, as long as
    /// they directly follow the stored entries.
    /// </summary>
    internal bool HasCommands => Array.Exists(Entries, static entry => entry.IsCommand);

    /// <summary>
    /// Whether the completion receipt has been issued. The write can still be lost while an earlier write is not
    /// durable.
    /// </summary>
    public bool IsDone { get; internal set; }
}
