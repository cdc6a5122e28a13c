namespace Graft.Consensus;

/// <summary>The state that a node persists in addition to its log (thesis Figure 3.1, "persistent state").</summary>
/// <param name="Term">The latest term that the node has seen.</param>
/// <param name="VotedFor">The candidate that the node voted for in that term, or null.</param>
/// <param name="Commit">
/// A possibly stale commit index, which never needs an fsync of its own. It shortens recovery, and keeps a removed node
/// from campaigning.
/// </param>
/// <param name="Log">
/// Whether the log stores payloads. The host must persist this, or a witness would restart as a full member and the
/// leader would stop replicating to it.
/// </param>
public readonly record struct HardState(Term Term, NodeId? VotedFor, LogIndex Commit, LogKind Log = LogKind.Full)
{
    public override string ToString() =>
        $"{Term} vote={(VotedFor is { } node ? node.ToString() : "none")} "
        + $"commit={Commit}{(Log == LogKind.HeadersOnly ? " headers" : "")}";
}
