using System.Buffers.Binary;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Fetches the health reports of members that this client can't reach, through a node that it can.</summary>
internal static class RelayedReports
{
    /// <summary>Adds the members' reports to <paramref name="rows"/>.</summary>
    /// <returns>The members whose reports the node didn't provide.</returns>
    internal static async Task<List<MemberView>> CollectAsync(
        CallConnection node,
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
            }
            else
            {
                failed.Add(member);
            }
        }

        return failed;
    }
}
