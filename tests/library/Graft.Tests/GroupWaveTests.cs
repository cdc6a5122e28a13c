using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests events that affect many groups at once: a failover, a restart and the loss of a disk.</summary>
[Trait("Tier", "All")]
public sealed class GroupWaveTests
{
    private const int Groups = ElectionPacer.CampaignsMax * 4;

    private static readonly int[] ElectionEvents = [1201, 1202, 1203, 1204, 1219, 1221];

    private readonly TestLog _log = new();
    private TimeSpan _flushTime;

    private static CancellationToken Token => CancellationToken.None;

    // The link stands for any resource that all groups share. Unpaced campaigns fill it, so that replies arrive after
    // the election timeout and the groups campaign again. Most of them then still lack a leader after 30 s.
    [Fact]
    public void A_wave_of_elections_finishes_on_a_congested_link() =>
        MemoryCluster.Play(async world =>
        {
            var link = new SlowLink(world.World, megabits: 1000);
            world.ChangeSeams = (_, seams) => seams with { Network = link.Around(seams.Network) };
            await StartAsync(world, Groups * 3);
            GroupActor[] replicas = [.. ListNamed(world.Nodes["b"]), .. ListNamed(world.Nodes["c"])];
            NodeId old = world.Nodes["a"].Id;

            link.Megabits = 1;
            world.Silence("a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(15));

            Assert.Equal(0, replicas.Count(group => (group.View.Leader ?? old) == old));
        });

    [Fact]
    public void A_sole_voter_that_queues_for_its_campaigns_waits_for_no_election_timeout()
    {
        Assert.InRange(
            Measure(campaignsMax: 1),
            TimeSpan.Zero,
            Measure(null) + (new NodeOptions().ElectionTimeout / 2)
        );

        static TimeSpan Measure(int? campaignsMax)
        {
            TimeSpan elapsed = default;
            MemoryCluster.Play(async world =>
            {
                world.Others = static (_, _) => new TestMachine();
                world.FlushTime = static _ => TimeSpan.FromMilliseconds(1);
                world.ChangeSeams = (_, seams) => seams with { ActiveGroupsMax = campaignsMax };
                await CreateAsync(await world.StartAsync("a"), 8);
                await world.StopAsync("a");
                GroupActor[] groups = ListNamed(await world.StartAsync("a"));
                await world.World.UntilAsync(
                    () => groups.Count(static each => each.View.Role == Role.Leader) == 8,
                    "all groups have a leader"
                );
                elapsed = world.World.Time.Elapsed;
            });
            return elapsed;
        }
    }

    [Fact]
    public void A_rejected_pre_vote_keeps_no_permit_while_another_voter_is_silent() =>
        Play(async world =>
        {
            // b still follows a, and rejects the pre-votes of c.
            world.Network.Cut("a", "c");
            world.Network.Reset("a", "c");
            await world.World.DelayAsync(TimeSpan.FromSeconds(3));

            Assert.Equal(Groups, ListNamed(world.Nodes["c"]).Count(IsCampaigning));
        });

    [Fact]
    public void A_failover_is_paced_and_logged_as_one_wave() =>
        Play(async world =>
        {
            _flushTime = TimeSpan.FromMilliseconds(100);
            _log.Lines.Clear();
            world.Silence("a");
            GraftNode node = world.Nodes["b"];
            int campaignsMax = 0;

            await world.World.UntilAsync(
                () =>
                {
                    campaignsMax = Math.Max(campaignsMax, ListNamed(node).Count(IsCampaigning));
                    return ListNamed(node).All(group => group.View.Leader is { } id && id != world.Nodes["a"].Id);
                },
                "all groups have a new leader"
            );
            await world.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(ElectionPacer.CampaignsMax, campaignsMax);
            string wave = Assert.Single(_log.Lines, static line => line.Id == 1223).Text;
            Assert.Contains($"the leadership of {Groups} databases changed", wave, StringComparison.Ordinal);
            Assert.EndsWith("no leader for 0.", wave, StringComparison.Ordinal);
            Assert.InRange(ElectionEvents.Sum(_log.Count), 8, 20);
        });

    [Fact]
    public void Groups_that_cannot_win_delay_neither_the_default_group_nor_a_group_with_requests() =>
        Play(async world =>
        {
            GraftNode node = world.Nodes["b"];
            GroupId[] ids = [.. ListNamed(node).Select(static group => group.Id)];
            Array.ForEach(ids[..^2], id =>
                world.Nodes["c"].Runtime.Find(id)!.Abandon("The test stopped this replica.")
            );

            // These groups lose their quorum now, and campaign on the remaining voter from then on.
            Array.ForEach(ids[..^2], id =>
                world.Nodes["a"].Runtime.Find(id)!.Abandon("The test stopped this replica.")
            );
            world.Silence("a");
            var soon = new WriteOptions { Timeout = TimeSpan.FromSeconds(3) };

            await ContextTasks.WhenAllAsync([
                node.Group().WriteAsync("x"u8.ToArray(), soon, Token).AsTask(),
                node.NamedGroups.FindGroup(ids[^1])!.WriteAsync("x"u8.ToArray(), soon, Token).AsTask(),
            ]);
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));

            Assert.Equal(ids[^2..], from each in ListNamed(node) where each.View.Leader is not null select each.Id);
        });

    [Fact]
    public void A_node_that_stops_transfers_all_groups_a_few_at_a_time() =>
        Play(async world =>
        {
            _flushTime = TimeSpan.FromMilliseconds(50);
            NodeId old = world.Nodes["a"].Id;
            GroupActor[] replicas = [.. ListNamed(world.Nodes["b"]), .. ListNamed(world.Nodes["c"])];
            int campaignsMax = 0;

            Task stopping = world.StopAsync("a");
            await world.World.UntilAsync(
                () =>
                {
                    campaignsMax = Math.Max(campaignsMax, replicas.Count(IsCampaigning));
                    return stopping.IsCompleted;
                },
                "the node has stopped"
            );
            await stopping;

            Assert.InRange(campaignsMax, 1, ElectionPacer.CampaignsMax);
            Assert.All(replicas, group => Assert.NotEqual(old, group.View.Leader ?? old));
        });

    [Fact]
    public void Transfers_that_cannot_finish_do_not_keep_a_stopping_node_from_transferring_the_other_groups() =>
        Play(async world =>
        {
            NodeId old = world.Nodes["a"].Id;
            GroupActor[] replicas = [.. ListNamed(world.Nodes["b"]).Skip(Groups / 2)];
            foreach (string name in (string[])["b", "c"])
            {
                Array.ForEach(ListNamed(world.Nodes[name])[..(Groups / 2)], static each => each.Abandon("Stopped."));
            }

            Task stopping = world.StopAsync("a");
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(700));

            Assert.False(stopping.IsCompleted);
            Assert.All(replicas, group => Assert.NotEqual(old, group.View.Leader ?? old));
            await stopping;
        });

    [Fact]
    public void A_wiped_node_replaces_its_predecessor_in_all_groups_without_a_failing_condition() =>
        Play(async world =>
        {
            GroupActor[] led = ListNamed(world.Nodes["a"]);
            NodeId lost = world.Nodes["c"].Id;
            await ContextTasks.WhenAllAsync(led.Select(static each => each.TakeSnapshotAsync()));
            await RolloutTests.WipeAsync(world, "c");

            // The replacement must outlast the cached views that the health report uses.
            _flushTime = TimeSpan.FromMilliseconds(100);
            List<Condition> found = [];
            List<Condition> restart = [];

            Task<GraftNode> starting = world.StartAsync("c", "a");
            for (int polls = 0; led.Any(group => group.View.Membership.Contains(lost)); polls++)
            {
                Assert.InRange(polls, 0, 300);
                HealthReport health = (await world.Nodes["a"].Health.SampleAsync()).Health;
                found.AddRange(health.Conditions.Where(static each => each.Kind == GroupRules.Voters));
                restart.AddRange(health.ForRestart(node: null).Where(static each => each.FailsCheck));
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            }

            GraftNode node = await starting;
            await RolloutTests.UntilReadyAsync(world);
            Assert.Equal(Groups, ListNamed(node).Count(group => group.View.Membership.IsVoter(node.Id)));
            Assert.Contains(found, static each => each.Reason.Contains("is still replacing", StringComparison.Ordinal));
            Assert.Contains(restart, static each => each.Reason.Contains("still replacing", StringComparison.Ordinal));
            Assert.All(found, static each => Assert.True(each.State == ConditionState.Warning, each.Reason));
        });

    [Fact]
    public void Many_failovers_of_idle_groups_do_not_outgrow_the_start_of_a_segment() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = static (_, options) => (options.SegmentBytes, options.CommandBytesMax) = (64 << 10, 1024);
            await CreateAsync(await world.StartAsync("a"), 20);

            for (int restarts = 0; restarts < 120; restarts++)
            {
                await world.StopAsync("a");
                await world.StartAsync("a");
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            }

            Assert.Equal("1:x", await MemoryCluster.WriteAsync(world.Nodes["a"], "x"));
        });

    private static bool IsCampaigning(GroupActor group) => group.View.Role is Role.PreCandidate or Role.Candidate;

    private static GroupActor[] ListNamed(GraftNode node) =>
        Array.FindAll(node.Runtime.AllGroups(), static group => !group.IsEssential);

    private static Task CreateAsync(GraftNode node, int groups) =>
        ContextTasks.ForEachAsync([.. Enumerable.Range(1, groups)], concurrencyMax: 8, async number =>
        {
            var request = new Guid(number, 0, 0, new byte[8]);
            GroupCreation created = await node.NamedGroups.CreateAsync($"d{number}", request, default, default, Token);
            await node.NamedGroups.FindGroup(created.Id)!.WriteAsync("x"u8.ToArray(), default, Token);
        });

    private static async Task StartAsync(MemoryCluster world, int groups)
    {
        world.TrailingEntries = 0;
        world.Others = static (_, _) => new TestMachine();
        await world.StartThreeAsync();
        await CreateAsync(world.Nodes["a"], groups);
        await world.World.DelayAsync(TimeSpan.FromSeconds(8));
    }

    private void Play(Func<MemoryCluster, Task> test) =>
        MemoryCluster.Play(async world =>
        {
            world.FlushTime = _ => _flushTime;
            world.Configure = (name, options) => options.Logger = name == "b" ? _log : null;
            await StartAsync(world, Groups);
            await test(world);
        });
}
