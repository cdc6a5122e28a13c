namespace Graft.Consensus;

/// <summary>Whether a node's log stores full entries or only their headers.</summary>
/// <remarks>
/// The first leader that replicates to the node decides the kind, which then stays fixed for the lifetime of the disk.
/// The headers of both kinds are identical, so only this value shows whether a log has the payloads that a leader
/// needs.
/// </remarks>
public enum LogKind : byte
{
    /// <summary>The log contains at most the bootstrap entry.</summary>
    Undecided,

    /// <summary>Entries with their payloads.</summary>
    Full,

    /// <summary>A witness's log, which stores only terms, indexes and configurations.</summary>
    HeadersOnly,
}
