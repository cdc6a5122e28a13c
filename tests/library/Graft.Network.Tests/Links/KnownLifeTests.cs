using Graft.Consensus;

namespace Graft.Network.Tests.Links;

/// <summary>
/// Tests how an endpoint remembers previously connected nodes, and rejects those that come back with older state.
/// </summary>
public sealed class KnownLifeTests
{
    private static readonly Hello First = RawPeer.PeerHello with { Log = new LogExtent(5, 7) };

    [Theory]
    [InlineData(4, 5, 8, RefusalCode.OlderLog)]
    [InlineData(4, 4, 12, RefusalCode.OlderLog)]
    [InlineData(5, 8, 12, RefusalCode.OlderLog)]
    [InlineData(3, 5, 9, RefusalCode.EarlierLife)]
    [InlineData(4, 5, 9, null)]
    [InlineData(5, 9, 12, null)]
    [InlineData(5, 0, 0, null)] // an older version, which omits these fields
    public void A_node_that_comes_back_with_less_than_it_had_is_refused(
        uint life,
        ulong found,
        ulong durable,
        RefusalCode? code
    ) =>
        TestNetwork.Play(async town =>
        {
            await town.StartAsync(2);
            await using (RawPeer raw = await RawPeer.GreetAsync(town, 2, First))
            {
                await raw.SendAsync(RawPeer.Frame(FrameType.Durable, 9, []));
                await raw.SendAsync(RawPeer.Frame(FrameType.Ping, 1, []));
                await raw.Reader.MoveNextAsync();
                Assert.Equal(FrameType.Pong, raw.Reader.Header.Type);
            }

            await town.World.DelayAsync(TimeSpan.FromMinutes(1));
            await using RawPeer back = await RawPeer.GreetAsync(
                town,
                2,
                First with
                {
                    Incarnation = new Incarnation(life),
                    Log = new LogExtent(found, durable),
                }
            );

            Assert.Equal(code is null ? FrameType.Welcome : FrameType.Refused, back.Reader.Header.Type);
            if (code is not null)
            {
                Assert.Equal(code, back.Refusal().Code);
            }
        });

    /// <summary>A rolled-back node may have rewritten as much of its log before it reconnects.</summary>
    [Theory]
    [InlineData(11, false)]
    [InlineData(12, true)]
    [InlineData(0, false)] // an older version, which omits this field
    public void A_reused_incarnation_is_rejected(ulong start, bool isRefused) =>
        TestNetwork.Play(async town =>
        {
            await town.StartAsync(2);
            await using (await RawPeer.GreetAsync(town, 2, First with { Log = First.Log with { Start = 11 } })) { }

            await using RawPeer back = await RawPeer.GreetAsync(
                town,
                2,
                First with
                {
                    Log = new LogExtent(5, 20) { Start = start },
                }
            );

            Assert.Equal(isRefused ? FrameType.Refused : FrameType.Welcome, back.Reader.Header.Type);
        });

    [Theory]
    [InlineData(ulong.MaxValue, 1 | 2 | 4 | 32 | 64 | 128 | 256 | 512)]
    [InlineData(1 | 2 | 4 | 32 | 64 | 128, 1 | 2 | 4 | 32 | 64 | 128)] // release 0.6.0
    public void Only_features_that_both_sides_have_are_used(ulong said, ulong agreed) =>
        TestNetwork.Play(async town =>
        {
            await town.StartAsync(2);
            await using RawPeer raw = await RawPeer.GreetAsync(town, 2, First with { Features = said });

            Assert.Equal(
                agreed,
                HelloCodec.TryReadWelcome(System.Buffers.BuffersExtensions.ToArray(raw.Reader.Body))!.Features
            );
        });

    /// <summary>
    /// A node without data asks whether the others are waiting too, by expecting an id that no node has.
    /// </summary>
    [Fact]
    public void A_node_with_data_says_that_it_waits_for_no_cluster()
    {
        HelloRefusal? refusal = HelloRules.Check(
            First with
            {
                Expected = WaitingCall.Expected,
            },
            First.Cluster,
            new NodeId(77),
            new Incarnation(1)
        );

        Assert.Equal(RefusalCode.OtherNode, refusal!.Code);
        Assert.Equal(
            "Expected a node that has no data and is waiting for a cluster, but the node at this address already "
                + "belongs to a cluster.",
            refusal.Text
        );
    }

    [Fact]
    public void A_hello_says_how_far_the_log_is_with_and_without_a_login()
    {
        byte[] bytes = new byte[WireLimits.HelloBytesMax];
        Hello restarted = First with { Log = First.Log with { Start = 9 } };
        Hello elsewhere = restarted with { Target = NodeAddress.Parse("10.0.0.7:4000") };
        Hello proved = First with { Login = new Login(LoginKind.Secret, "s", 5) };
        foreach (Hello hello in new[] { First, restarted, elsewhere, proved })
        {
            Assert.Equal(hello, HelloCodec.TryReadHello(hello.Kind, bytes.AsSpan(0, HelloCodec.Write(hello, bytes))));
        }
    }
}
