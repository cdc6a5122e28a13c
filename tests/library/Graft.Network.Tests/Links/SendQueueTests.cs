using Graft.Consensus;
using Graft.Network.Tests.Codecs;

namespace Graft.Network.Tests.Links;

public sealed class SendQueueTests
{
    private const int Peers = 4;
    private const int ShareBytes = 1 << 20;
    private const int LargeBytes = 100_000;

    // Nothing leaves the queue, because the sender never connects.
    private readonly PeerSender _sender = new(
        new EndpointOptions
        {
            Node = new NodeId(7),
            Incarnation = new Incarnation(3),
            SendQueuesBytesMax = Peers * ShareBytes,
        },
        RandomMessages.Ends,
        TimeProvider.System,
        static () => Peers
    );

    [Fact]
    public void The_large_appends_of_many_groups_fill_only_the_peers_share()
    {
        int accepted = Enumerable.Range(1, 200).Count(group => TrySend(group, LargeBytes));

        Assert.Equal(ShareBytes / LargeBytes, accepted);
        Assert.True(_sender.IsSending(new GroupId(200)));
        Assert.True(TrySend(200, bytes: 100));
    }

    [Fact]
    public void One_group_may_exceed_the_share_until_another_needs_the_queue()
    {
        Assert.All(Enumerable.Range(0, 30), _ => Assert.True(TrySend(1, LargeBytes)));

        Assert.True(TrySend(2, LargeBytes));
        Assert.False(TrySend(1, LargeBytes));
    }

    [Fact]
    public void The_window_of_a_fast_path_stops_growing_at_its_limit()
    {
        var window = new SendWindow(TimeSpan.FromDays(1), TimeProvider.System) { BytesMax = ShareBytes };
        window.OnSent(10 * ShareBytes);
        window.OnPing(isUnloaded: false);
        window.OnPong();

        window.OnSent(ShareBytes - 1);

        Assert.Equal((true, false), (window.Admits(1), window.Admits(2)));
    }

    private bool TrySend(int group, int bytes) =>
        _sender.TrySend(new GroupId((ulong)group), TestNetwork.Append(7, 8, 1, 1), TestNetwork.Entries(1, bytes));
}
