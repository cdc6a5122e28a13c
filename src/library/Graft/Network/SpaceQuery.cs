using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The calling side of <see cref="CallMethod.Space"/>.</summary>
internal static class SpaceQuery
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Passes a member's report to a callback, or null if the member is unreachable.</summary>
    internal static async Task RunAsync(
        Endpoint endpoint,
        GroupId group,
        NodeId node,
        SpaceNeed need,
        Action<SpaceReport?> onReport
    )
    {
        SpaceReport? report = null;
        try
        {
            CallReply reply = await endpoint.CallAsync(
                node,
                CallMethod.Space,
                group,
                need.Encode(),
                Timeout,
                hops: 0,
                CancellationToken.None
            );

            // A member that doesn't host the group yet must not hold back its writes.
            report = reply.Status == ReplyStatus.Done ? SpaceReport.TryRead(reply.Body.Span) : SpaceReport.Unlimited;
        }
        catch (Exception exception) when (exception is CallException or ObjectDisposedException)
        {
            // The member is down, or this node is stopping.
        }
        finally
        {
            onReport(report);
        }
    }
}
