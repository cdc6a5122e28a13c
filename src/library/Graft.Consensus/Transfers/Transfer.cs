namespace Graft.Consensus;

/// <summary>A leadership transfer in progress. Discarded when the leader steps down.</summary>
internal sealed class Transfer
{
    internal Transfer(NodeId target, Instant deadline, bool isForStalledDisk)
    {
        Target = target;
        Deadline = deadline;
        IsForStalledDisk = isForStalledDisk;
    }

    internal NodeId Target { get; }

    internal Instant Deadline { get; }

    internal bool IsForStalledDisk { get; }

    /// <summary>Whether TimeoutNow has been sent at least once.</summary>
    internal bool IsSent { get; set; }
}

/// <summary>
/// A transfer whose initiator has stepped down, and is waiting to learn whether the target became leader.
/// </summary>
internal sealed record Handover(NodeId Target, Instant Deadline);
