using Graft.Consensus;

namespace Graft;

/// <summary>The leader's view of one member.</summary>
public sealed record MemberView
{
    /// <summary>The member's id and role.</summary>
    public required Member Member { get; init; }

    /// <summary>The member's announced address, or empty if none was announced.</summary>
    public required string Address { get; init; }

    /// <summary>The member's name, or empty if none was announced.</summary>
    public string Name { get; init; } = "";

    /// <summary>The member's catch-up phase.</summary>
    public required CatchUpPhase Phase { get; init; }

    /// <summary>The index up to which the member's log is durable and matches the leader's.</summary>
    public required LogIndex Match { get; init; }

    /// <summary>The number of entries in the leader's log that the member lacks.</summary>
    public required ulong Lag { get; init; }

    /// <summary>The time since the member last responded, in whole milliseconds. Zero for the leader itself.</summary>
    public required TimeSpan SilentFor { get; init; }

    /// <summary>Whether the member has responded within the last election timeout.</summary>
    public required bool IsReachable { get; init; }

    /// <summary>The number of bytes received so far, while the member is fetching a snapshot.</summary>
    public long SnapshotBytes { get; init; }

    /// <summary>
    /// The total size in bytes of the snapshot that the member is fetching, or zero if no fetch is in progress.
    /// </summary>
    public long SnapshotTotal { get; init; }

    /// <summary>The member's id.</summary>
    public NodeId Node => Member.Id;
}
