using Graft.Consensus;

namespace Graft;

/// <summary>An immutable view of a group as of the last turn, readable from any thread.</summary>
/// <remarks>It omits the indexes that change with every write, so that a busy group keeps the same view.</remarks>
internal sealed record GroupView(
    Role Role,
    Term Term,
    NodeId? Leader,
    bool IsMembershipCommitted,
    bool IsMembershipApplied,
    LogIndex MembershipIndex,
    Membership Membership,
    bool IsWitness,
    ApplyHaltedException? Halted,
    string? Divergence = null
)
{
    /// <summary>
    /// The index of the committed configuration that removed this node, if the node was notified of one.
    /// </summary>
    internal LogIndex? Removed { get; init; }

    /// <summary>On a leader, the entries whose payloads are stored by too few voters.</summary>
    internal CopyShortage? CopyShortage { get; init; }

    /// <summary>Whether the state is being opened or replaced, including the download of a snapshot.</summary>
    internal bool IsRestoring { get; init; }

    /// <summary>
    /// Increases whenever the state machine halts or a restore begins. An unchanged value means that the state has
    /// followed the log without interruption.
    /// </summary>
    internal int Interruptions { get; init; }

    internal static GroupView Of(
        RaftCore core,
        LogIndex applied = default,
        ApplyHaltedException? halted = null,
        string? divergence = null,
        LogIndex? removed = null,
        bool isRestoring = false,
        int interruptions = 0
    ) =>
        new(
            core.Role,
            core.Term,
            core.Leader,
            core.CommitIndex >= core.MembershipIndex,
            applied >= core.MembershipIndex,
            core.MembershipIndex,
            core.Membership,
            core.LogKind == LogKind.HeadersOnly,
            halted,
            divergence
        )
        {
            Removed = removed,
            IsRestoring = isRestoring,
            Interruptions = interruptions,
            CopyShortage = core.CopyShortage,
        };
}
