using Graft.Network;
using Graft.Run;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Recognizes the errors for which nodes send no distinct code. The CLI works with released nodes, so the text is the
/// only signal. The code that creates each message must keep the matched fragment unchanged.
/// </summary>
internal static class NodeErrorText
{
    /// <summary>
    /// Whether one side couldn't parse the other's message. Nodes use the same reason for requests that they refuse,
    /// such as a leadership transfer to a node that is down.
    /// </summary>
    internal static bool IsNotUnderstood(RejectedException rejected) =>
        rejected.Reason == RejectReason.Malformed
        && (
            rejected.Message.Contains(StableText.UnknownFormat, StringComparison.Ordinal)
            || rejected.Message.Contains(StableText.UnknownMethod, StringComparison.Ordinal)
        );

    /// <summary>Whether a new cluster is waiting for more voters. An outage has the same reason.</summary>
    internal static bool IsForming(RejectedException rejected) =>
        rejected.Reason == RejectReason.NoQuorum
        && rejected.Message.Contains(StableText.Forming, StringComparison.Ordinal);

    /// <summary>Whether a read names none of the databases of a <c>graft run</c> application, or several.</summary>
    internal static bool NeedsDatabaseName(RejectedException rejected) =>
        rejected.Reason == RejectReason.Malformed
        && (
            rejected.Message.Contains(ProgramDatabaseNames.Specify, StringComparison.Ordinal)
            || rejected.Message.Contains(ProgramDatabaseNames.Available, StringComparison.Ordinal)
        );

    /// <summary>
    /// Whether a node is waiting for a cluster to be bootstrapped. A member that is starting sends the same code.
    /// </summary>
    internal static bool IsWaitingForCluster(IOException failure) =>
        failure is HelloRefusedException { Refusal: { Code: RefusalCode.NotReady, Text: WaitingCall.Refusal } };

    /// <summary>
    /// Whether the user lacks a permission. The text is a replicated result of the frozen SQL rule sets, which use
    /// SQLITE_AUTH for other errors too, and not for every permission error. Constraint errors are excluded, because a
    /// trigger's RAISE may contain any text.
    /// </summary>
    internal static bool IsMissingPermission(SqlFailure failure) =>
        ResultCode.Primary(failure.Code) != ResultCode.Constraint
        && failure.Message.Contains(" lacks the permission", StringComparison.Ordinal);
}
