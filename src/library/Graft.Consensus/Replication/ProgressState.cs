namespace Graft.Consensus;

/// <summary>The state of replication from the leader to one follower.</summary>
public enum ProgressState : byte
{
    /// <summary>
    /// The point where the logs match is unknown. The leader sends one append at a time, and waits for any reply before
    /// the next.
    /// </summary>
    Probe,

    /// <summary>The logs match. Appends are pipelined within the flow control window.</summary>
    Replicate,

    /// <summary>The follower needs compacted entries. The leader offers a snapshot and sends no appends.</summary>
    Snapshot,

    /// <summary>
    /// The follower rejected entries that it had acknowledged in the same incarnation. Until restarted, the follower
    /// doesn't count toward commits and gets no appends.
    /// </summary>
    Suspect,

    /// <summary>
    /// The follower's log is of the wrong <see cref="LogKind"/>: a former witness is now a full member, or the reverse.
    /// The follower doesn't count toward commits, is never promoted, and gets no appends until restarted. It needs a
    /// new ID and an empty disk.
    /// </summary>
    Unfit,
}
