namespace Graft.Consensus;

/// <summary>The reason why a proposal was rejected. A rejected proposal has no effect and is safe to retry.</summary>
public enum ProposalRefusal : byte
{
    /// <summary>The proposal was appended.</summary>
    None,

    /// <summary>This node is not the leader.</summary>
    NotLeader,

    /// <summary>A leadership transfer is in progress. Wait for its outcome, or retry on the next leader.</summary>
    TransferInProgress,

    /// <summary>The uncommitted part of the log is at its limit; retry later.</summary>
    Overloaded,

    /// <summary>An entry exceeds <see cref="RaftOptions.EntryBytesMax"/>.</summary>
    EntryTooLarge,

    /// <summary>The core stopped after a storage failure.</summary>
    Stopped,
}
