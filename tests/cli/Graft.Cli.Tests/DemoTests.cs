using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

public sealed class DemoTests
{
    private static readonly DateTimeOffset Noon = new(2026, 11, 21, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void A_leader_change_is_reported_once_with_the_downtime()
    {
        var watch = new ClusterChanges(id => id.ToString());

        Assert.Equal(["n1 is the leader (term 1)"], watch.Observe(Noon, View(1, 1)));
        Assert.Empty(watch.Observe(Noon.AddMilliseconds(100), View(1, 1)));
        Assert.Equal(
            ["n1 is no longer responding as leader; waiting for an election"],
            watch.Observe(Noon.AddMilliseconds(200), null)
        );
        Assert.Empty(watch.Observe(Noon.AddMilliseconds(300), null));
        Assert.Equal(
            ["n3 is the leader (term 2; no leader for about 348 ms)"],
            watch.Observe(Noon.AddMilliseconds(448), View(3, 2))
        );
        Assert.Equal(new NodeId(3), watch.Leader);
    }

    [Fact]
    public void A_leader_that_returns_in_the_same_term_is_announced()
    {
        var watch = new ClusterChanges(id => id.ToString());
        _ = watch.Observe(Noon, View(1, 1)).Concat(watch.Observe(Noon, null)).Count();

        Assert.Equal(["n1 is still the leader (term 1)"], watch.Observe(Noon.AddMilliseconds(700), View(1, 1)));
    }

    [Fact]
    public void A_node_is_reported_when_lost_and_again_once_caught_up()
    {
        var watch = new ClusterChanges(id => id.ToString());
        _ = watch.Observe(Noon, View(1, 1)).Count();

        Assert.Equal(
            ["n2 is not responding (DEGRADED  2/3 voters up, tolerates 0 failures)"],
            watch.Observe(Noon, View(1, 1, down: 2))
        );
        Assert.Empty(watch.Observe(Noon, View(1, 1, down: 2)));
        Assert.Empty(watch.Observe(Noon, View(1, 1, lag: 5)));
        Assert.Equal(
            ["n2 is back and has caught up (HEALTHY  3/3 voters up, tolerates 1 failure)"],
            watch.Observe(Noon, View(1, 1))
        );
    }

    [Fact]
    public void A_node_that_restarts_between_polls_is_reported_as_back()
    {
        var watch = new ClusterChanges(id => id.ToString());
        _ = watch.Observe(Noon, View(1, 1)).Count();

        watch.Await("n2");

        Assert.Empty(watch.Observe(Noon, View(1, 1, lag: 5)));
        Assert.Equal(
            ["n2 is back and has caught up (HEALTHY  3/3 voters up, tolerates 1 failure)"],
            watch.Observe(Noon, View(1, 1))
        );
        Assert.Empty(watch.Observe(Noon, View(1, 1)));
    }

    [Fact]
    public void The_load_summary_shows_rate_failures_and_latency()
    {
        Assert.Equal(
            "load: 48 writes/s, 1 rejected, 2 unknown, slowest 348 ms",
            DemoLoad.Line(240, 1, 2, TimeSpan.FromMilliseconds(348), TimeSpan.FromSeconds(5))
        );
    }

    [Theory]
    [InlineData("--nodes: expected 1 to 9, found 10", "demo", "--nodes", "10")]
    [InlineData("--seconds: expected a positive number up to 1000000, found 0", "demo", "--seconds", "0")]
    [InlineData("--port: expected 0 to 65526, found 65535", "demo", "--port", "65535")]
    public async Task Invalid_demo_options_are_rejected_before_starting(string expected, params string[] typed)
    {
        Assert.Contains(expected, (await new TestTerminal().ExpectAsync(2, typed)).Error, StringComparison.Ordinal);
    }

    private static MembersView View(ulong leader, ulong term, ulong down = 0, ulong lag = 0)
    {
        Membership membership = Membership.Of(1, 2, 3);
        ImmutableArray<MemberView> members =
        [
            .. membership
                .Members.ToArray()
                .Select(member => new MemberView
                {
                    Member = member,
                    Address = "",
                    Phase = CatchUpPhase.CaughtUp,
                    Match = new LogIndex(10),
                    Lag = member.Id.Value == 2 ? lag : 0,
                    SilentFor = TimeSpan.FromMilliseconds(member.Id.Value == down ? 900 : 5),
                    IsReachable = member.Id.Value != down,
                }),
        ];
        return new MembersView(
            new NodeId(leader),
            new Term(term),
            new LogIndex(1),
            new LogIndex(10),
            membership,
            IsChanging: false,
            members
        );
    }
}
