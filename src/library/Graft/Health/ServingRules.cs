namespace Graft;

/// <summary>Decides whether a node is ready, for <c>/readyz</c>, gRPC health and the library's health check.</summary>
/// <remarks>
/// Uses only the node's own state, so a probe never waits for a peer. A node with a full disk is ready unless it
/// falls behind, because it serves reads and deletions.
/// </remarks>
internal static class ServingRules
{
    internal static readonly ConditionKind Leaderless = new(
        "ready-leader",
        HealthQuestion.Write,
        "The probed node knows no leader for one of its groups. Only readiness probes report this.",
        "Run `graft doctor`."
    );

    internal static readonly ConditionKind Isolated = new(
        "ready-contact",
        HealthQuestion.Write,
        "The probed server has lost contact with the leader. Only readiness probes report this.",
        "Check the network."
    );

    internal static readonly ConditionKind State = new(
        "ready-state",
        HealthQuestion.Write,
        "The probed node is starting, stopping, behind, stalled, halted or removed. Only readiness probes report this.",
        "Wait. If this persists, read the node's log."
    );

    internal static readonly ConditionKind[] Kinds = [Leaderless, Isolated, State];

    /// <summary>Returns the first condition that keeps a node from serving, or null if the node is ready.</summary>
    /// <param name="status">The node's status.</param>
    /// <param name="isInTouch">Whether the leader was heard from within the election timeout.</param>
    /// <param name="hasAccounts">Whether the node can authenticate users.</param>
    internal static Condition? FindObstacle(NodeStatus status, bool isInTouch = true, bool hasAccounts = true) =>
        status.Groups.Any(static group => group is { Leader: null, IsOutOfService: false })
            ? Leaderless.Failing(status.Explain())
        : !isInTouch ? Isolated.Failing("no contact within the election timeout")
        : !status.IsReady ? State.Failing(status.Explain())
        : !hasAccounts ? State.Failing("the node's accounts are not up to date")
        : null;
}
