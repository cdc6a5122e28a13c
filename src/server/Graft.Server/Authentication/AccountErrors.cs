using Graft.Network;

namespace Graft.Server;

/// <summary>The retryable errors that clients receive while a node's accounts are not current.</summary>
/// <remarks>Unauthenticated clients see these messages, so they contain no details from the node.</remarks>
internal static class AccountErrors
{
    private const string UseSecret = "use another node, or the cluster secret (--secret-file)";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    internal static string Describe(AccountState state) =>
        state switch
        {
            AccountState.NoCluster => WaitingCall.Refusal,
            AccountState.Opening => "this node hasn't opened its database yet; retry, or check the node's log",
            AccountState.Rebuilding => "this node can't verify credentials until its new database has caught up; "
                + "retry, or check the node's log",
            AccountState.Witness => "this node is a witness and stores no data or accounts; use another node",
            AccountState.Halted => $"this node has stopped applying writes and can't verify credentials; {UseSecret}",
            AccountState.Removed => $"this node was removed from the cluster and can't verify credentials; {UseSecret}",
            AccountState.Restoring =>
                "this node is installing a snapshot and can't verify credentials yet; retry later",
            _ => "this node is catching up with the cluster and can't verify credentials yet; retry later",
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
