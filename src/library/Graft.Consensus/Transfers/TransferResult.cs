namespace Graft.Consensus;

/// <summary>The result of a leadership transfer that this node started (thesis §3.10).</summary>
/// <param name="Target">The intended leader.</param>
/// <param name="Outcome">The outcome.</param>
public readonly record struct TransferResult(NodeId Target, TransferOutcome Outcome)
{
    public override string ToString() => $"transfer to {Target}: {Outcome}";
}

/// <summary>The outcome of a leadership transfer.</summary>
public enum TransferOutcome : byte
{
    /// <summary>The transfer has not finished.</summary>
    None,

    /// <summary>The target is now the leader.</summary>
    Succeeded,

    /// <summary>
    /// The deadline passed. This node is still the leader and accepts writes again, unless it started the transfer
    /// because of a stalled disk, in which case it has stepped down.
    /// </summary>
    TimedOut,

    /// <summary>This node stepped down, and a node other than the target became leader.</summary>
    AnotherLeads,

    /// <summary>This node stepped down, and heard from no leader for an election timeout.</summary>
    NobodyLeads,

    /// <summary>
    /// This node's storage failed before it learned of the new leader. The transfer may still have succeeded.
    /// </summary>
    Stopped,
}
