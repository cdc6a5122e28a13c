using System.Buffers;
using Graft.Consensus;

namespace Graft.Network.Tests.Links;

public sealed class FragmentTests
{
    [Fact]
    public void Heartbeats_overtake_appends_and_each_groups_appends_arrive_whole_and_in_order() =>
        TestNetwork.Play(async town =>
        {
            (Endpoint one, _) = await town.StartAsync(1);
            (_, TestHost host) = await town.StartAsync(2);
            PeerLink link = await LinkTests.ConnectAsync(town, one, 2);
            GroupId[] groups = [new(0), new(1), new(2)];
            int[] counts = [200, 1, 0, 17, 70, 2];

            foreach ((GroupId group, int count) in groups.SelectMany(_ => counts, (group, count) => (group, count)))
            {
                Assert.True(link.Send(group, TestNetwork.Append(1, 2, 1, count), TestNetwork.Entries(count, 1000)));
            }

            link.Send(groups[0], TestNetwork.Heartbeat(1, 2, 1), []);
            await town.World.UntilAsync(() => !groups.Any(link.IsSending), "all appends have arrived");

            Assert.Equal(MessageKind.Heartbeat, host.Messages[0].Message.Kind);
            Assert.All(groups, group =>
                Assert.Equal(
                    counts,
                    host.Messages.Skip(1).Where(each => each.Group == group).Select(each => each.Payloads.Length)
                )
            );
            Assert.All(host.Messages.SelectMany(each => each.Payloads.Index()), payload =>
                Assert.Equal(1000, payload.Item.AsSpan().Count((byte)payload.Index))
            );
            Assert.Equal(0, link.Status.QueuedBytes);
        });

    [Theory]
    [InlineData(ulong.MaxValue, ulong.MaxValue, 1)]
    [InlineData(0ul, 0ul, 1)]
    [InlineData(100ul, 100ul, 0)]
    [InlineData(100ul, 101ul, 10)]
    [InlineData(100ul, 100ul, 60)]
    public void An_inconsistent_fragment_closes_the_connection(ulong firstTotal, ulong secondTotal, int length) =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2);
            await using RawPeer raw = await RawPeer.GreetAsync(town, 2, RawPeer.PeerHello);

            await raw.SendAsync([
                .. RawPeer.Frame(FrameType.Fragment, firstTotal, new byte[length]),
                .. RawPeer.Frame(FrameType.Fragment, secondTotal, new byte[length]),
            ]);

            Assert.Empty(await raw.ReadToEndAsync());
            Assert.Contains("fragment", host.Only(NetworkEventKind.ConnectionBroken).Text, StringComparison.Ordinal);
        });

    [Fact]
    public void A_batch_is_discarded_while_another_holds_the_memory_budget()
    {
        var budget = new ByteBudget(int.MaxValue, 15);
        var fragment = new ReadOnlySequence<byte>(new byte[10]);
        using var buffer = new FragmentBuffer(budget);

        using (var unfinished = new FragmentBuffer(budget))
        {
            Assert.True(unfinished.TryAdd(11, fragment) && buffer.TryAdd(10, fragment));
            Assert.Null(buffer.Batch);
        }

        buffer.Clear();
        Assert.True(buffer.TryAdd(10, fragment));
        Assert.NotNull(buffer.Batch);
    }
}
