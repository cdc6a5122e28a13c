using Graft.Consensus;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests that the CLI doesn't mistake a missing list of Raft groups for an empty one.</summary>
public sealed class KnownGroupsTests
{
    private static readonly GroupId Shard = new(100);

    private readonly List<GraftNode> _nodes = [];
    private readonly List<ScriptedGuard> _guards = [];
    private readonly TaskCompletionSource _resumed = new();
    private MemoryCluster _cluster = null!;

    private static CancellationToken Cancellation => CancellationToken.None;

    private static TimeSpan Limit => TimeSpan.FromMinutes(5);

    private static RejectedException Busy => new(RejectReason.Overloaded, "Busy.");

    private static RejectedException Forbidden => new(RejectReason.Unauthorized, "Not permitted.");

    [Fact]
    public void A_client_that_may_list_the_members_may_list_the_groups() =>
        Play(async () =>
        {
            MembersView view = await StartAsync(MemberKind.Voter);
            await CreateShardAsync();
            _guards[0].Reject = static method => method == CallMethod.ListMembers ? null : Forbidden;

            OtherGroups groups = await OtherGroups.QueryAsync(NewInvocation(), view, Cancellation);

            Assert.Equal(Shard, Assert.Single(groups.Led).Id);
        });

    [Theory]
    [InlineData(RejectReason.Unauthorized, 4, "Not now")]
    [InlineData(RejectReason.Malformed, 1, "Not now")]
    [InlineData(RejectReason.Overloaded, 3, OtherGroups.NotListed)]
    public void Without_a_list_the_check_fails_and_the_status_says_so(RejectReason reason, int code, string text) =>
        Play(async () =>
        {
            await StartAsync(MemberKind.Voter);

            RejectAfterHealthReport(new RejectedException(reason, "Not now."));
            TestTerminal check = await _cluster.NewTerminal().ExpectAsync(code, Arguments("status", "--check"));
            RejectAfterHealthReport(new RejectedException(reason, "Not now."));
            TestTerminal status = await _cluster.NewTerminal().ExpectAsync(0, Arguments("status"));

            Assert.Contains(text, check.Talk, StringComparison.Ordinal);
            Assert.Contains("(default group only)", status.Out, StringComparison.Ordinal);
            Assert.Matches($"other groups is unknown: .*{text}", status.Out);
        });

    [Fact]
    public void A_witness_does_not_answer_for_busy_members() =>
        Play(async () =>
        {
            MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter, MemberKind.Witness);
            _guards[0].Reject = _guards[1].Reject = static _ => Busy;

            FailureException failed = await Assert.ThrowsAsync<FailureException>(() =>
                OtherGroups.QueryAsync(NewInvocation(), view, Cancellation)
            );

            Assert.Equal(FailureCode.Unreachable, failed.Failure.Code);
        });

    [Fact]
    public void A_group_that_is_created_after_the_plan_is_changed_too() =>
        Play(async () =>
        {
            MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter);
            Invocation run = NewInvocation();
            OtherGroups groups = await OtherGroups.QueryAsync(run, view, Cancellation);
            await CreateShardAsync();

            await RemoveAsync(run, view, groups, _nodes[1]);

            Assert.False(_nodes[0].Group(Shard).Members.Contains(_nodes[1].Id));
        });

    [Fact]
    public void A_change_that_a_group_does_not_confirm_is_incomplete() =>
        Play(async () =>
        {
            MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter, MemberKind.Voter);
            Invocation run = NewInvocation();
            OtherGroups groups = await OtherGroups.QueryAsync(run, view, Cancellation);
            await CreateShardAsync();

            // The shard keeps only one of its two voters, and so loses its leader.
            await _nodes[0].Group(Shard).ChangeMembersAsync(MembershipChange.None.Remove(_nodes[1].Id));
            await _cluster.StopAsync("node2");
            await _cluster.World.DelayAsync(TimeSpan.FromSeconds(10));

            FailureException failed = await Assert.ThrowsAsync<FailureException>(() =>
                RemoveAsync(run, view, groups, _nodes[2])
            );

            Assert.Equal(
                (FailureCode.Incomplete, "in group g100: no leader responded"),
                (failed.Failure.Code, failed.Failure.Facts[0])
            );
        });

    [Fact]
    public void A_lagging_follower_lists_the_groups_only_after_it_has_caught_up() =>
        Play(async () =>
        {
            _cluster.Others = static (name, _) => name == "node2" ? null : new OtherGroupsTests.Idle();
            _cluster.Around = (name, machine) =>
                name == "node2" ? new OtherGroupsTests.Idle { Applied = _resumed.Task } : machine;
            MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter, MemberKind.Voter);
            await _nodes[0].Group().WriteAsync(new byte[1], cancellation: Cancellation);
            await CreateShardAsync();
            Invocation run = NewInvocation();
            Invocation brief = GraftProgram.Read(["status", "--timeout", "500ms"], _cluster.NewTerminal().Terminal);
            await using CallConnection third = await run.Lines.OpenAsync(run, _nodes[2].Address, Limit, Cancellation);

            KnownGroups lagging = await KnownGroups.QueryAsync(brief, view, [third], [third], Cancellation);
            _resumed.SetResult();
            KnownGroups caughtUp = await KnownGroups.QueryAsync(run, view, [third], [third], Cancellation);

            Assert.Null(lagging.Groups);
            Assert.Null(lagging.Refusal);
            Assert.Equal([Shard], caughtUp.Groups);
        });

    [Fact]
    public void The_leader_can_be_removed_through_its_own_address() =>
        Play(async () =>
        {
            await StartAsync(MemberKind.Voter, MemberKind.Voter, MemberKind.Voter);
            await CreateShardAsync();

            TestTerminal removed = await _cluster
                .NewTerminal()
                .ExpectAsync(0, Arguments("member", "remove", $"{_nodes[0].Id}", "--yes"));

            Assert.EndsWith("the default group and group g100\n", removed.Out, StringComparison.Ordinal);
        });

    [Fact]
    public void Without_other_groups_the_only_reachable_member_can_be_removed() =>
        Play(async () =>
        {
            MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter);
            view = WithSecond(view, static member => member with { Address = "" });
            TestTerminal terminal = _cluster.NewTerminal();
            Invocation run = GraftProgram.Read(Arguments("status"), terminal.Terminal);
            OtherGroups groups = await OtherGroups.QueryAsync(run, view, Cancellation);

            await RemoveAsync(run, view, groups, _nodes[0]);

            Assert.Contains("no remaining member is reachable", terminal.Talk, StringComparison.Ordinal);
        });

    [Fact]
    public void The_doctor_reports_unknown_groups_and_runs_its_other_checks() =>
        Play(async () =>
        {
            await StartAsync(MemberKind.Voter);
            int calls = 0;
            _guards[0].Reject = method =>
                method == CallMethod.ListMembers && Interlocked.Increment(ref calls) > 1 ? Busy : null;

            TestTerminal doctor = await _cluster.NewTerminal().ExpectAsync(8, Arguments("doctor"));

            Assert.Contains("other than the default group is unknown", doctor.Out, StringComparison.Ordinal);
            Assert.Contains("1 of 1 voter up", doctor.Out, StringComparison.Ordinal);
        });

    private static async Task RemoveAsync(Invocation run, MembersView view, OtherGroups groups, GraftNode node)
    {
        await using var connection = new Connection(run);
        var request = new MembersRequest(MembershipChange.None.Remove(node.Id));
        await MemberChange.ApplyAsync(run, connection, view, groups, "remove", request, Cancellation);
    }

    private void Play(Func<Task> test) =>
        MemoryCluster.Play(async cluster =>
        {
            _cluster = cluster;
            cluster.ChangeSeams = (_, seams) => seams with { Guard = _guards[^1] };
            cluster.Others = static (_, _) => new OtherGroupsTests.Idle();
            try
            {
                await test();
            }
            finally
            {
                _resumed.TrySetResult();
            }
        });

    private MembersView WithSecond(MembersView view, Func<MemberView, MemberView> change) =>
        view with
        {
            Members = [.. view.Members.Select(member => member.Node == _nodes[1].Id ? change(member) : member)],
        };

    private async Task<MembersView> StartAsync(params MemberKind[] kinds)
    {
        foreach (MemberKind kind in kinds)
        {
            _guards.Add(new ScriptedGuard());
            _cluster.Configure = (_, options) => options.JoinAs = kind;
            _nodes.Add(await _cluster.StartAsync($"node{_nodes.Count}", _nodes.Count == 0 ? [] : ["node0"]));
        }

        await _cluster.UntilAsync(_nodes[0].Group(), view =>
            view.Members.Count(static member => member.Member.Role != MemberRole.Learner) == kinds.Length
            && view.Members.All(member => member.Address.Length > 0 && view.IsUp(member))
        );
        return await _nodes[0].Group().Roster.ListAsync(Limit, Cancellation);
    }

    private async Task CreateShardAsync()
    {
        GraftGroup shard = await _nodes[0].CreateGroupAsync(Shard, Limit, Cancellation);
        await shard.WriteAsync(new byte[1], cancellation: Cancellation);
    }

    // A guard sees the request for the groups as ListMembers. The status command sends it after the health report.
    private void RejectAfterHealthReport(RejectedException rejection)
    {
        bool hasReported = false;
        _guards[0].Reject = method =>
        {
            hasReported |= method == CallMethod.Vitals;
            return method == CallMethod.ListMembers && hasReported ? rejection : null;
        };
    }

    private string[] Arguments(params string[] typed) => [.. typed, "-c", $"{_nodes[0].Address}"];

    private Invocation NewInvocation() => GraftProgram.Read(Arguments("status"), _cluster.NewTerminal().Terminal);
}
