using Graft.Consensus;
using Graft.Network.Tests.Codecs;

namespace Graft.Network.Tests.Links;

public sealed class HistoryTests
{
    [Fact]
    public void A_history_is_sent_whether_or_not_the_handshake_was_complete()
    {
        TermHistory history = TermHistory.Empty.Begin(new TermRuns(EntryId.Of(3, 9)), id: 7);
        Message heartbeat = TestNetwork.Heartbeat(7, 8, 1) with { History = history };
        var options = new EndpointOptions { Node = new NodeId(7), Incarnation = new Incarnation(3) };
        var sender = new PeerSender(options, RandomMessages.Ends, TimeProvider.System);

        sender.TrySend(new GroupId(1), heartbeat, []);
        sender.OnConnected();
        sender.TrySend(new GroupId(1), heartbeat, []);

        Assert.True(sender.Outbox.TryTake(out ReadOnlyMemory<byte> frames, out _));
        byte[] encoded = new byte[history.Size];
        history.Write(encoded);
        Assert.Equal(2, frames.Span.Count(encoded));
    }
}
