using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests what an operator sees of a member that runs a release before 0.6.0.</summary>
public sealed class OlderReleaseTests
{
    private const string Advice = "to 0.6.0 first, one at a time, or stop all nodes and upgrade them together";

    [Fact]
    public void An_older_member_is_reported_without_a_flood_until_it_is_upgraded() =>
        MemoryCluster.Play(async world =>
        {
            // An acceptor responds with the features of the hello, so a's links make its peers look older too.
            var link = new SlowLink(world.World, megabits: 1000);
            var log = new TestLog();
            world.ChangeSeams = (name, seams) =>
                name == "a" ? seams with { Network = link.Around(seams.Network) } : seams;
            world.Configure = (name, options) => options.Logger = name == "a" ? log : null;
            await world.StartThreeAsync();
            link.IsOlderRelease = true;
            await world.StopAsync("a");

            GraftNode node = await world.StartAsync("a");
            await world.World.DelayAsync(TimeSpan.FromMinutes(1));

            Assert.InRange(log.Lines.Count(static line => line.Text.Contains(Advice, StringComparison.Ordinal)), 2, 4);
            Condition[] refused = await FindRefusedAsync(node);
            Assert.Equal(2, refused.Length);
            Assert.DoesNotContain(refused, each => each.Node == node.Id);
            Assert.All(refused, static each => Assert.True(each.FailsCheck));
            Assert.All(refused, static each => Assert.Contains(Advice, each.Hint, StringComparison.Ordinal));

            link.IsOlderRelease = false;
            await world.World.DelayAsync(TimeSpan.FromSeconds(15));
            Assert.Empty(await FindRefusedAsync(node));
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(node, "x"));
        });

    [Fact]
    public void A_join_of_an_older_cluster_fails_with_the_reason_and_adds_no_voter() =>
        MemoryCluster.Play(async world =>
        {
            var link = new SlowLink(world.World, megabits: 1000) { IsOlderRelease = true };
            world.ChangeSeams = (name, seams) =>
                name == "a" ? seams with { Network = link.Around(seams.Network) } : seams;
            world.Configure = static (_, options) => options.JoinTimeout = TimeSpan.FromSeconds(10);
            GraftNode older = await world.StartAsync("a");

            IOException failure = await Assert.ThrowsAnyAsync<IOException>(() => world.StartAsync("b", "a"));

            Assert.Contains(Advice, failure.Message, StringComparison.Ordinal);
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(older, "x"));
        });

    [Fact]
    public void A_lock_reply_has_the_layout_of_release_0_6()
    {
        var request = new LockRequest(7, TimeSpan.FromSeconds(1), static () => default);
        byte[] body = Convert.FromHexString("01" + "0900000000000000" + "01" + "0000000000000000" + "0500000000000000");

        (WriteLockState, LogIndex)? reply = LockCall.ReadReply(request, new CallReply(ReplyStatus.Done, body), default);

        Assert.Equal((WriteLockState.Held, new LogIndex(9)), reply);
        Assert.True(request.HasWaiters);
        Assert.Equal(DateTimeOffset.UnixEpoch.AddTicks(5), request.LeaderTimeAt(default));
    }

    private static async Task<Condition[]> FindRefusedAsync(GraftNode node) =>
        [
            .. (await node.Health.SampleAsync()).Health.Conditions.Where(static each =>
                each.Kind == VersionRules.OlderRelease
            ),
        ];
}
