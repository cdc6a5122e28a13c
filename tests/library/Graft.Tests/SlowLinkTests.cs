using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests that large commands on a link with limited bandwidth delay only their own group's writes.</summary>
[Trait("Tier", "All")]
public sealed class SlowLinkTests
{
    private static readonly GroupId Second = new(2);
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(500);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(20, 2, 2048)]
    [InlineData(20, 400, 8)]
    [InlineData(5, 2, 512)]
    [InlineData(20, 24, 128)]
    public void Bulk_data_delays_no_heartbeat_and_is_sent_once(int megabits, int count, int kibibytes) =>
        MemoryCluster.Play(async world =>
        {
            var link = new SlowLink(world.World, megabits);
            (GraftGroup group, GraftGroup other) = await StartAsync(world, link);
            CancellationToken leadership = group.Leadership;
            (TimeSpan began, long before) = (world.World.Time.Elapsed, link.BytesSent);
            long copies = 2L * count * (kibibytes << 10);

            Task writing = WriteAsync(group, count, kibibytes);
            while (!writing.IsCompleted)
            {
                await group.ConfirmQuorumAsync(ElectionTimeout, Token);
                await other.WriteAsync("x"u8.ToArray(), new WriteOptions { Timeout = ElectionTimeout * 2 }, Token);
            }

            await writing;
            Assert.InRange((world.World.Time.Elapsed - began).TotalSeconds, 0, 1.3 * copies * 8 / megabits / 1e6);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.False(leadership.IsCancellationRequested);
            Assert.InRange(link.BytesSent - before, copies, copies * 1.1);
            Assert.All(world.Machines.Values, machine => Assert.Equal(count, machine.Applied.Count));
        });

    [Fact]
    public void Two_groups_resume_their_large_commands_after_the_connections_are_reset() =>
        MemoryCluster.Play(async world =>
        {
            var link = new SlowLink(world.World, megabits: 20);
            (GraftGroup group, GraftGroup other) = await StartAsync(world, link);
            CancellationToken leadership = group.Leadership;
            Task first = WriteAsync(group, count: 1, kibibytes: 1024);
            Task second = WriteAsync(other, count: 1, kibibytes: 1024);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(300));
            long before = link.BytesSent;

            world.Network.Reset("a", "b");
            world.Network.Reset("a", "c");
            await first;
            await second;

            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.False(leadership.IsCancellationRequested);
            Assert.InRange(link.BytesSent - before, 4 << 20, 5 << 20);
        });

    [Fact]
    public void The_window_grows_on_a_fast_link_with_high_latency() =>
        MemoryCluster.Play(async world =>
        {
            var latency = TimeSpan.FromMilliseconds(80);
            var link = new SlowLink(world.World, megabits: 2000) { Latency = latency };
            (GraftGroup group, _) = await StartAsync(world, link);
            TimeSpan began = world.World.Time.Elapsed;

            await WriteAsync(group, count: 64, kibibytes: 64);

            // The minimum window would need 64 round trips.
            Assert.InRange((world.World.Time.Elapsed - began) / latency, 1, 14);
        });

    private static async Task WriteAsync(GraftGroup group, int count, int kibibytes)
    {
        byte[] command = new byte[kibibytes << 10];
        Task[] writes =
        [
            .. Enumerable.Range(0, count).Select(async _ => await group.WriteAsync(command, default, Token)),
        ];
        foreach (Task write in writes)
        {
            await write;
        }
    }

    private static async Task<(GraftGroup Default, GraftGroup Other)> StartAsync(MemoryCluster world, SlowLink link)
    {
        world.Others = static (_, _) => new TestMachine();
        world.ChangeSeams = (_, seams) => seams with { Network = link.Around(seams.Network) };
        world.Configure = static (_, options) =>
            (options.CommandBytesMax, options.SegmentBytes, options.LogCacheBytes) = (2 << 20, 9 << 20, 17 << 20);
        await world.StartThreeAsync();
        GraftNode leader = world.Nodes["a"];
        GraftGroup other = await leader.CreateGroupAsync(Second, cancellation: Token);
        await other.WriteAsync("x"u8.ToArray(), cancellation: Token);
        if (other.Leader != leader.Id)
        {
            await other.TransferLeadershipAsync(leader.Id, cancellation: Token);
        }

        await world.World.DelayAsync(TimeSpan.FromSeconds(5));
        return (leader.Group(), other);
    }
}
