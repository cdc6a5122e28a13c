using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Cli.Tests;

/// <summary>Tests that the CLI doesn't mistake a missing list of Raft groups for an empty one.</summary>
public sealed class KnownGroupsTests : IAsyncDisposable
{
    private static readonly GroupId Shard = new(100);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");
    private readonly List<GraftNode> _nodes = [];
    private readonly List<ScriptedGuard> _guards = [];
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Func<GroupId, IStateMachine?>? _thirdFactory;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static TimeSpan Limit => TimeSpan.FromMinutes(5);

    private static RejectedException Busy => new(RejectReason.Overloaded, "Busy.");

    private static RejectedException Forbidden => new(RejectReason.Unauthorized, "Not permitted.");

    private static RejectedException Unknown => new(RejectReason.Malformed, $"This node {StableText.UnknownMethod}.");

    public async ValueTask DisposeAsync()
    {
        _resumed.TrySetResult();
        await Task.WhenAll(_nodes.Select(static node => node.DisposeAsync().AsTask()));
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_client_that_may_list_the_members_may_list_the_groups()
    {
        MembersView view = await StartAsync(MemberKind.Voter);
        await CreateShardAsync();
        _guards[0].Reject = static method => method == CallMethod.ListMembers ? null : Forbidden;

        OtherGroups groups = await OtherGroups.QueryAsync(NewInvocation(), view, Cancellation);

        Assert.Equal(Shard, Assert.Single(groups.Led).Id);
    }

    [Theory]
    [InlineData(RejectReason.Unauthorized, 4, "Not now")]
    [InlineData(RejectReason.Malformed, 1, "Not now")]
    [InlineData(RejectReason.Overloaded, 3, OtherGroups.NotListed)]
    public async Task Without_a_list_the_check_fails_and_the_status_says_so(RejectReason reason, int code, string text)
    {
        await StartAsync(MemberKind.Voter);

        RejectAfterHealthReport(new RejectedException(reason, "Not now."), int.MaxValue);
        TestTerminal check = await new TestTerminal().ExpectAsync(code, Arguments("status", "--check"));
        RejectAfterHealthReport(new RejectedException(reason, "Not now."), int.MaxValue);
        TestTerminal status = await new TestTerminal().ExpectAsync(0, Arguments("status"));

        Assert.Contains(text, check.Talk, StringComparison.Ordinal);
        Assert.Contains("(default group only)", status.Out, StringComparison.Ordinal);
        Assert.Matches($"other groups is unknown: .*{text}", status.Out);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_older_node_passes_the_check_for_any_user(bool isAdministrator)
    {
        await StartAsync(MemberKind.Voter);
        RejectAfterHealthReport(isAdministrator ? Unknown : Forbidden, 1);

        TestTerminal check = await new TestTerminal().ExpectAsync(0, Arguments("status", "--check"));

        Assert.StartsWith("OK ", check.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(MemberKind.Witness)]
    [InlineData(MemberKind.Voter)]
    public async Task A_witness_or_an_older_node_does_not_answer_for_busy_members(MemberKind third)
    {
        MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter, third);
        _guards[0].Reject = _guards[1].Reject = static _ => Busy;
        _guards[2].Reject = _ => third == MemberKind.Witness ? null : Unknown;

        FailureException failed = await Assert.ThrowsAsync<FailureException>(() =>
            OtherGroups.QueryAsync(NewInvocation(), view, Cancellation)
        );

        Assert.Equal(FailureCode.Unreachable, failed.Failure.Code);
    }

    [Fact]
    public async Task An_older_node_answers_for_an_unreachable_member_only_on_the_last_attempt()
    {
        MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter);
        _guards[0].Reject = static _ => Unknown;
        Invocation run = NewInvocation();
        await using CallConnection first = await run.Lines.OpenAsync(run, _nodes[0].Address, Limit, Cancellation);

        Assert.Null(await OtherGroups.TryQueryAsync(run, view, Cancellation));
        Assert.Same(OtherGroups.None, await OtherGroups.TryQueryAsync(run, view, Cancellation, isLastAttempt: true));
    }

    [Theory]
    [InlineData(int.MaxValue, "g100: created or changed while this command was running")]
    [InlineData(1, "g100: no leader responded")]
    [InlineData(0, OtherGroups.NotListed)]
    public async Task A_group_that_is_created_after_the_plan_leaves_the_change_incomplete(int served, string fact)
    {
        MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter);
        Invocation run = NewInvocation();
        var request = new MembersRequest(MembershipChange.None.Remove(_nodes[1].Id));
        OtherGroups groups = await OtherGroups.QueryAsync(run, view, Cancellation);
        GroupChange change = await GroupChange.PlanAsync(run, groups, request, Cancellation);
        await CreateShardAsync();
        int calls = 0;
        _guards[0].Reject = _guards[1].Reject = _ => Interlocked.Increment(ref calls) > served ? Busy : null;

        FailureException failed = await Assert.ThrowsAsync<FailureException>(() =>
            change.CheckNewGroupsAsync(run, view, request, "remove", Cancellation)
        );

        Assert.Equal((FailureCode.Incomplete, fact), (failed.Failure.Code, failed.Failure.Facts[0]));
    }

    [Fact]
    public async Task A_lagging_follower_lists_the_groups_only_after_it_has_caught_up()
    {
        _thirdFactory = id => id == Shard ? null : new OtherGroupsTests.Idle { Applied = _resumed.Task };
        MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter, MemberKind.Voter);
        await _nodes[0].Group().WriteAsync(new byte[1], cancellation: Cancellation);
        await CreateShardAsync();
        Invocation run = NewInvocation();
        Invocation brief = GraftProgram.Read(["status", "--timeout", "500ms"], new TestTerminal().Terminal);
        await using CallConnection third = await run.Lines.OpenAsync(run, _nodes[2].Address, Limit, Cancellation);

        KnownGroups lagging = await KnownGroups.QueryAsync(brief, view, [third], [third], Cancellation);
        _resumed.SetResult();
        KnownGroups caughtUp = await KnownGroups.QueryAsync(run, view, [third], [third], Cancellation);

        Assert.Null(lagging.Groups);
        Assert.Null(lagging.Refusal);
        Assert.Equal([Shard], caughtUp.Groups);
    }

    [Fact]
    public async Task The_leader_can_be_removed_through_its_own_address()
    {
        await StartAsync(MemberKind.Voter, MemberKind.Voter, MemberKind.Voter);
        await CreateShardAsync();

        TestTerminal removed = await new TestTerminal().ExpectAsync(
            0,
            Arguments("member", "remove", $"{_nodes[0].Id}", "--yes")
        );

        Assert.EndsWith("the default group and group g100\n", removed.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_other_groups_the_only_reachable_member_can_be_removed()
    {
        MembersView view = await StartAsync(MemberKind.Voter, MemberKind.Voter);
        view = WithSecond(view, static member => member with { Address = "" });
        var terminal = new TestTerminal();
        Invocation run = GraftProgram.Read(Arguments("status"), terminal.Terminal);
        var request = new MembersRequest(MembershipChange.None.Remove(_nodes[0].Id));
        OtherGroups groups = await OtherGroups.QueryAsync(run, view, Cancellation);
        GroupChange change = await GroupChange.PlanAsync(run, groups, request, Cancellation);

        await change.CheckNewGroupsAsync(run, view, request, "remove", Cancellation);

        Assert.Contains("no remaining member is reachable", terminal.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_doctor_reports_unknown_groups_and_runs_its_other_checks()
    {
        await StartAsync(MemberKind.Voter);
        int calls = 0;
        _guards[0].Reject = method =>
            method == CallMethod.ListMembers && Interlocked.Increment(ref calls) > 1 ? Busy : null;

        TestTerminal doctor = await new TestTerminal().ExpectAsync(8, Arguments("doctor"));

        Assert.Contains("other than the default group is unknown", doctor.Out, StringComparison.Ordinal);
        Assert.Contains("1 of 1 voter up", doctor.Out, StringComparison.Ordinal);
    }

    private MembersView WithSecond(MembersView view, Func<MemberView, MemberView> change) =>
        view with
        {
            Members = [.. view.Members.Select(member => member.Node == _nodes[1].Id ? change(member) : member)],
        };

    private async Task<MembersView> StartAsync(params MemberKind[] kinds)
    {
        foreach (MemberKind kind in kinds)
        {
            string directory = Path.Join(_directory.FullName, $"{_nodes.Count}");
            var options = new NodeOptions
            {
                DataDirectory = directory,
                Found = _nodes.Count == 0,
                JoinAs = kind,
                SegmentBytes = 1 << 20,
                CommandBytesMax = 1 << 10,
            };
            if (_nodes.Count > 0)
            {
                options.Join.Add(_nodes[0].Address);
            }

            _guards.Add(new ScriptedGuard());
            var seams = new NodeSeams
            {
                Disk = new FileDisk(directory),
                Time = TimeProvider.System,
                Seed = (ulong)_guards.Count,
                Network = new SocketNetwork(new SocketNetworkOptions()),
                Guard = _guards[^1],
            };
            Func<GroupId, IStateMachine?>? factory = _nodes.Count == 2 ? _thirdFactory : null;
            factory ??= static _ => new OtherGroupsTests.Idle();
            _nodes.Add(await GraftNode.StartAsync(options, seams, factory, Cancellation));
        }

        await OtherGroupsTests.UntilAsync(_nodes[0].Group(), view =>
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
    private void RejectAfterHealthReport(RejectedException rejection, int count)
    {
        int left = 0;
        _guards[0].Reject = method =>
        {
            left = method == CallMethod.Vitals ? count : left;
            return method == CallMethod.ListMembers && left-- > 0 ? rejection : null;
        };
    }

    private string[] Arguments(params string[] typed) => [.. typed, "-c", $"{_nodes[0].Address}", "--timeout", "5m"];

    private Invocation NewInvocation() => GraftProgram.Read(Arguments("status"), new TestTerminal().Terminal);

    private sealed class ScriptedGuard : INodeGuard
    {
        public Credential? Credential => null;

        internal Func<ushort, RejectedException?> Reject { get; set; } = static _ => null;

        public bool Asks(Login login) => false;

        public Verifier? Find(Login login, string remote) => null;

        public void Tell(Login login, string remote, bool isProved) { }

        public HelloRefusal? Judge(Hello hello) => null;

        public void Admit(Hello caller, ushort method)
        {
            if (Reject(method) is { } rejection)
            {
                throw rejection;
            }
        }

        public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command) => command;

        public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query) => query;

        public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) => answer;
    }
}
