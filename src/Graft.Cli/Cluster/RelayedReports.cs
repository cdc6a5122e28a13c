using System.Buffers.Binary;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Fetches the health reports of members that this client can't reach, through a node that it can.</summary>
internal static class RelayedReports
{
    /// <summary>Adds the members' reports to <paramref name="rows"/>.</summary>
    /// <returns>The members that didn't respond to a node whose release can relay reports.</returns>
    internal static async Task<List<MemberView>> CollectAsync(
        List<CallConnection> nodes,
        List<MemberView> members,
        List<MemberHealth.Row> rows,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        var failed = new List<MemberView>();
        foreach (MemberView member in members)
        {
            byte[] body = new byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(body, member.Node.Value);
            foreach (CallConnection node in nodes)
            {
                CallReply? reply = await OtherGroups.TryCallAsync(
                    node,
                    CallMethod.MemberVitals,
                    GraftNode.DefaultGroup,
                    body,
                    timeout,
                    cancellation
                );
                if (reply is { Status: ReplyStatus.Done } done && NodeVitals.TryRead(done.Body.Span) is { } vitals)
                {
                    rows.Add(new MemberHealth.Row(member.Node, vitals));
                    break;
                }

                if (!IsUnsupported(reply))
                {
                    failed.Add(member);
                    break;
                }
            }
        }

        return failed;
    }

    // An older node permits a method that it doesn't know only to administrators.
    private static bool IsUnsupported(CallReply? reply) =>
        reply is { Status: ReplyStatus.Rejected } rejected
        && FailureReply.TryRead(rejected.Body.Span, out FailureReply failure)
        && (NodeErrorText.IsUnknownMethod(failure) || failure.Reason == RejectReason.Unauthorized);
}
