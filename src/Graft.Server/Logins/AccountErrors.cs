using Graft.Network;

namespace Graft.Server;

/// <summary>The retryable errors that clients receive while a node's accounts are not current.</summary>
/// <remarks>Unauthenticated clients see these messages, so they contain no details from the node.</remarks>
internal static class AccountErrors
{
    private const string UseSecret = "use another node, or the cluster's secret (--secret-file)";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    internal static string Describe(AccountState state) =>
        state switch
        {
            AccountState.NoCluster => WaitingCall.Refusal,
            AccountState.Opening => "this node hasn't opened its database yet; try again, or see its log",
            AccountState.Rebuilding =>
                "this node can't check logins until its new database has caught up; try again, or see its log",
            AccountState.Witness => "this node is a witness and has neither data nor accounts; use another node",
            AccountState.Halted => $"this node can't check logins because it no longer applies writes; {UseSecret}",
            AccountState.Removed =>
                $"this node can't check logins because it was removed from the cluster; {UseSecret}",
            AccountState.Restoring => "this node can't check logins while it installs a snapshot; try again",
            _ => "this node can't check logins until it has caught up with the cluster; try again",
        };

    /// <summary>The error for HTTP (503 with <c>Retry-After</c>) and for the handshake (<c>NotReady</c>).</summary>
    internal static OverloadedException Unavailable(AccountState state) => new(Describe(state), RetryAfter);

    /// <summary>The error for a call on an open connection of the native protocol.</summary>
    /// <remarks>Clients retry an overloaded node, but move to another node for the other reasons.</remarks>
    internal static RejectedException ForCall(AccountState state) =>
        state switch
        {
            AccountState.Halted or AccountState.Witness => new RejectedException(
                RejectReason.ApplyHalted,
                Describe(state)
            ),
            AccountState.Removed => new RejectedException(RejectReason.Removed, Describe(state)),
            _ => Unavailable(state),
        };
}
