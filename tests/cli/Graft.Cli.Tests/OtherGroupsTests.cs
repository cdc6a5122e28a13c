using Graft.Consensus;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests the membership and health commands on an embedded cluster with several Raft groups.</summary>
public sealed class OtherGroupsTests
{
    private const string Shards = "groups g100, g101, g102, g103, g104 and 2 more";

    // Only the third node has a state machine for this group.
    private static readonly GroupId Unhosted = new(200);

    // The third node is a member of this group, but has no state machine for it.
    private static readonly GroupId UnhostedByThird = new(201);

    private readonly List<GraftNode> _nodes = [];
    private readonly List<GraftGroup> _shards = [];
    private MemoryCluster _cluster = null!;

    private static CancellationToken Cancellation => CancellationToken.None;

    private static TimeSpan Limit => TimeSpan.FromMinutes(5);

    private GraftNode Third => _nodes[2];

    [Fact]
    public void A_member_that_only_the_default_group_removed_is_reported_and_can_be_removed() =>
        Play(async () =>
        {
            await RemoveThirdAsync(_nodes[0].Group());
            await Third.DisposeAsync();

            TestTerminal check = await RunAsync(8, "status", "--check");
            TestTerminal status = await RunAsync(0, "status");
            TestTerminal doctor = await RunAsync(8, "doctor", "--json");
            TestTerminal removed = await RunAsync(0, "member", "remove", $"{Third.Id}", "--yes");

            string problem = $"{Shards}: {Third.Id} is still a member";
            Assert.All([check, status, doctor], each => Assert.Contains(problem, each.Out, StringComparison.Ordinal));
            Assert.Contains($"graft member remove {Third.Id} -c", status.Out, StringComparison.Ordinal);
            Assert.EndsWith($" in {Shards}\n", removed.Out, StringComparison.Ordinal);
            await AssertThirdIsAsync(null);
            await RunAsync(0, "status", "--check");
            await RunAsync(6, "member", "remove", $"{Third.Id}", "--yes");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Demote_promote_and_stop_change_every_group() =>
        Play(async () =>
        {
            await RunAsync(0, "member", "demote", $"{Third.Id}", "--yes", "--dry-run");
            await AssertThirdIsAsync(MemberRole.Voter);

            await RunAsync(0, "member", "demote", $"{Third.Id}", "--yes");
            await AssertThirdIsAsync(MemberRole.Learner);

            foreach (GraftGroup group in _shards.Append(_nodes[0].Group()))
            {
                await _cluster.UntilAsync(group, view =>
                    view.Find(Third.Id) is { Phase: CatchUpPhase.CaughtUp, Lag: 0 }
                );
            }

            await RunAsync(0, "member", "promote", $"{Third.Id}", "--yes");
            await AssertThirdIsAsync(MemberRole.Voter);

            await RunAsync(0, "stop", $"{Third.Id}");
            await AssertThirdIsAsync(null);

            // A hosted node would stop at the default group's request, before the other groups have removed it.
            Assert.False(await Third.Removed is { ShallStop: true } first && first.Group == GraftNode.DefaultGroup);
        });

    [Fact]
    public void The_weakest_group_determines_the_fault_tolerance_and_can_reject_a_removal() =>
        Play(async () =>
        {
            await RemoveThirdAsync(_shards[3]);
            TestTerminal status = await RunAsync(8, "status", "--check", "--json");
            await _shards[3].Roster.ChangeAsync(new(MembershipChange.None.Remove(_nodes[1].Id)), Limit, Cancellation);

            TestTerminal refused = await RunAsync(6, "member", "remove", $"{_nodes[0].Id}", "--yes");

            Assert.Contains("\"canLose\":0", status.Out, StringComparison.Ordinal);
            Assert.Contains("group g103: 2/2 voters up, tolerates 0 failures", status.Out, StringComparison.Ordinal);
            Assert.Contains("rejected by group g103", refused.Talk, StringComparison.Ordinal);
            Assert.Equal(3, (await _nodes[0].Group().Roster.ListAsync(Limit, Cancellation)).Members.Length);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_group_without_a_leader_fails_the_check_and_leaves_a_removal_incomplete() =>
        Play(async () =>
        {
            await Third.CreateGroupAsync(Unhosted, Limit, Cancellation);
            await Third.DisposeAsync();
            await _nodes[0].Group().WaitAsync(cancellation: Cancellation);
            await _nodes[1].Group().WaitAsync(cancellation: Cancellation);
            foreach (GraftGroup shard in _shards)
            {
                await shard.WriteAsync(new byte[1], cancellation: Cancellation);
            }

            TestTerminal removal = await RunAsync(11, "member", "remove", $"{Third.Id}", "--yes");
            TestTerminal check = await RunAsync(8, "status", "--check");

            Assert.Contains("in group g200", removal.Talk, StringComparison.Ordinal);
            Assert.StartsWith("CRITICAL no-leader", check.Out, StringComparison.Ordinal);
            Assert.Contains("group g200: no leader", check.Out, StringComparison.Ordinal);
            Assert.Contains("is not complete in group g200: no leader responded", check.Out, StringComparison.Ordinal);
            await AssertThirdIsAsync(null);

            await _nodes[0].DeleteGroupAsync(Unhosted, Limit, Cancellation);
            await _cluster.World.DelayAsync(TimeSpan.FromSeconds(10));
            await RunAsync(0, "status", "--check");
        });

    [Fact]
    public void A_node_stops_after_the_last_group_has_removed_it() =>
        Play(async () =>
        {
            TestTerminal stop = await RunAsync(0, "stop", $"{Third.Id}", "--json");

            Assert.Contains("\"told\":true", stop.Out, StringComparison.Ordinal);
            Assert.Null(await Third.Failed);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void Stop_warns_if_a_group_could_not_notify_the_node() =>
        Play(async () =>
        {
            GraftGroup shard = await _nodes[0].CreateGroupAsync(UnhostedByThird, Limit, Cancellation);
            await shard.WriteAsync(new byte[1], cancellation: Cancellation);

            TestTerminal stop = await RunAsync(0, "stop", $"{Third.Id}");

            Assert.Contains("did not respond to the shutdown request", stop.Talk, StringComparison.Ordinal);
        });

    [Fact]
    public void A_node_that_is_removed_with_keep_running_can_be_added_back() =>
        Play(async () =>
        {
            await RunAsync(0, "member", "remove", $"{Third.Id}", "--yes", "--keep-running");
            await AssertThirdIsAsync(null);

            await RunAsync(0, "member", "add", $"{Third.Address}", "--yes");
            foreach (GraftGroup group in _shards.Append(_nodes[0].Group()))
            {
                Assert.NotNull((await group.Roster.ListAsync(Limit, Cancellation)).Find(Third.Id));
                await _cluster.UntilAsync(group, view => view.Find(Third.Id) is { Member.IsVoter: true });
            }

            Assert.False((await Third.Removed).ShallStop);
            Assert.False(Third.Failed.IsCompleted);
        });

    [Fact]
    public void Repeating_an_add_with_the_same_role_covers_the_remaining_groups() =>
        Play(async () =>
        {
            await RemoveThirdAsync(_shards[3]);

            await RunAsync(6, "member", "add", $"{Third.Address}", "--yes", "--learner");
            TestTerminal added = await RunAsync(0, "member", "add", $"{Third.Address}", "--yes");
            TestTerminal refused = await RunAsync(6, "member", "add", $"{Third.Address}", "--yes");

            Assert.EndsWith(" in group g103\n", added.Out, StringComparison.Ordinal);
            Assert.Contains("already a member", refused.Talk, StringComparison.Ordinal);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_node_that_is_added_back_joins_only_the_new_groups_that_it_can_host() =>
        Play(async () =>
        {
            await RunAsync(0, "member", "remove", $"{Third.Id}", "--yes", "--keep-running");
            GraftGroup unhosted = await _nodes[0].CreateGroupAsync(UnhostedByThird, Limit, Cancellation);
            GraftGroup hosted = await _nodes[0].CreateGroupAsync(new GroupId(300), Limit, Cancellation);

            TestTerminal added = await RunAsync(0, "member", "add", $"{Third.Address}", "--yes");

            Assert.EndsWith($" in the default group and {Shards}\n", added.Out, StringComparison.Ordinal);
            await _cluster.UntilAsync(hosted, view => view.Find(Third.Id) is { Member.IsVoter: true });
            Assert.Null((await unhosted.Roster.ListAsync(Limit, Cancellation)).Find(Third.Id));
        });

    private void Play(Func<Task> test) =>
        MemoryCluster.Play(async cluster =>
        {
            _cluster = cluster;
            await StartAsync();
            await test();
        });

    private async Task StartAsync()
    {
        _cluster.Others = static (name, id) => id == (name == "c" ? UnhostedByThird : Unhosted) ? null : new Idle();
        await _cluster.StartThreeAsync();
        _nodes.AddRange(_cluster.Nodes.Values);
        await _cluster.UntilAsync(_nodes[0].Group(), static view => view.Membership.IncomingVoters.Length == 3);
        for (ulong id = 100; id < 107; id++)
        {
            _shards.Add(await _nodes[0].CreateGroupAsync(new GroupId(id), Limit, Cancellation));
        }

        foreach (GraftGroup shard in _shards)
        {
            await shard.WriteAsync(new byte[1], cancellation: Cancellation);
            await _cluster.UntilAsync(shard, static view =>
                view.Members.All(member => member.Phase == CatchUpPhase.CaughtUp)
            );
        }
    }

    private Task<MembersChanged> RemoveThirdAsync(GraftGroup group) =>
        group.Roster.ChangeAsync(new MembersRequest(MembershipChange.None.Remove(Third.Id)), Limit, Cancellation);

    private async Task AssertThirdIsAsync(MemberRole? role)
    {
        foreach (GraftGroup group in _shards.Append(_nodes[0].Group()))
        {
            Assert.Equal(role, (await group.Roster.ListAsync(Limit, Cancellation)).Find(Third.Id)?.Member.Role);
        }
    }

    private Task<TestTerminal> RunAsync(int code, params string[] typed) =>
        _cluster.NewTerminal().ExpectAsync(code, [.. typed, "-c", $"{_nodes[0].Address}"]);

    internal sealed class Idle : IStateMachine, IStateImage
    {
        internal Task Applied { get; init; } = Task.CompletedTask;

        public ValueTask ApplyAsync(CommandBatch batch) => new(Applied);

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            default;

        public ValueTask<IStateImage> CaptureAsync() => new(this);

        public ValueTask RestoreAsync(Stream image) => default;

        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) => default;

        public void Dispose() { }
    }
}
