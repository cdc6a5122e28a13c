using Graft.Consensus;

namespace Graft.Grpc;

/// <summary>Polls a node's view of a group and reports changes. A poll only reads a few fields.</summary>
internal sealed class GroupWatch(GraftNode node, GraftGroup group, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly PeriodicTimer _timer = new(Interval, time);
    private (NodeId? Leader, Membership? Members, LogIndex Applied) _reported;

    /// <summary>Waits for the next change. The first call returns the current state immediately.</summary>
    /// <exception cref="RejectedException">The node has stopped.</exception>
    internal async ValueTask<V1.WatchResponse> NextAsync(CancellationToken cancellation)
    {
        if (_reported.Members is not null)
        {
            // Wait for a tick even if something has already changed, because a busy group changes constantly.
            do
            {
                if (node.Failed.IsCompleted)
                {
                    throw new RejectedException(
                        RejectReason.Stopping,
                        $"{node.Id} has stopped. Reconnect to another node."
                    );
                }

                await _timer.WaitForNextTickAsync(cancellation);
            } while (_reported == (group.Leader, group.Members, group.Applied));
        }

        GroupStatus status = await group.StatusAsync().WaitAsync(cancellation);
        _reported = (status.Leader, status.Membership, status.Applied);
        var response = new V1.WatchResponse
        {
            Leader = status.Leader?.ToString() ?? "",
            Term = status.Term.Value,
            Applied = status.Applied.Value,
        };
        foreach (Member member in status.Membership.Members)
        {
            response.Members.Add(MemberMessages.Of(member, AddressOf(member.Id, status)));
        }

        return response;
    }

    public void Dispose() => _timer.Dispose();

    private string AddressOf(NodeId member, GroupStatus status) =>
        member == node.Id
            ? node.Address.ToString()
            : status.Peers.FirstOrDefault(peer => peer.Node == member)?.Address?.ToString() ?? "";
}
