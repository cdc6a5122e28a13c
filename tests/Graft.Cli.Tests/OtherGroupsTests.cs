using System.CommandLine;
using System.CommandLine.Invocation;
using System.Net;
using System.Net.Sockets;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Tests the membership and health commands on an embedded cluster with several Raft groups.</summary>
public sealed class OtherGroupsTests : IAsyncLifetime
{
    private const string Shards = "groups g100, g101, g102, g103, g104 and 2 more";

    // Only the third node has a state machine for this group.
    private static readonly GroupId Unhosted = new(200);

    // The third node is a member of this group, but has no state machine for it.
    private static readonly GroupId UnhostedByThird = new(201);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");
    private readonly List<GraftNode> _nodes = [];
    private readonly List<GraftGroup> _shards = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static TimeSpan Limit => TimeSpan.FromMinutes(5);

    private GraftNode Third => _nodes[2];

    public async ValueTask InitializeAsync()
    {
        for (int i = 0; i < 3; i++)
        {
            GroupId missing = i == 2 ? UnhostedByThird : Unhosted;
            var options = new NodeOptions
            {
                DataDirectory = Path.Join(_directory.FullName, $"{i}"),
                Found = i == 0,
                SegmentBytes = 1 << 20,
                CommandBytesMax = 1 << 10,
            };
            if (i > 0)
            {
                options.Join.Add(_nodes[0].Address);
            }

            _nodes.Add(await GraftNode.StartAsync(options, id => id != missing ? new Idle() : null, Cancellation));
        }

        await UntilAsync(_nodes[0].Group(), static view => view.Membership.IncomingVoters.Length == 3);
        for (ulong id = 100; id < 107; id++)
        {
            _shards.Add(await _nodes[0].CreateGroupAsync(new GroupId(id), Limit, Cancellation));
        }

        foreach (GraftGroup shard in _shards)
        {
            await shard.WriteAsync(new byte[1], cancellation: Cancellation);
            await UntilAsync(shard, static view => view.Members.All(member => member.Phase == CatchUpPhase.CaughtUp));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(static node => node.DisposeAsync().AsTask()));
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_member_that_only_the_default_group_removed_is_reported_and_can_be_removed()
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
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Demote_promote_and_stop_change_every_group()
    {
        await RunAsync(0, "member", "demote", $"{Third.Id}", "--yes", "--dry-run");
        await AssertThirdIsAsync(MemberRole.Voter);

        await RunAsync(0, "member", "demote", $"{Third.Id}", "--yes");
        await AssertThirdIsAsync(MemberRole.Learner);

        foreach (GraftGroup group in _shards.Append(_nodes[0].Group()))
        {
            await UntilAsync(group, view => view.Find(Third.Id) is { Phase: CatchUpPhase.CaughtUp, Lag: 0 });
        }

        await RunAsync(0, "member", "promote", $"{Third.Id}", "--yes");
        await AssertThirdIsAsync(MemberRole.Voter);

        await RunAsync(0, "stop", $"{Third.Id}");
        await AssertThirdIsAsync(null);

        // A hosted node would stop at the default group's request, before the other groups have removed it.
        Assert.False(await Third.Removed is { ShallStop: true } first && first.Group == GraftNode.DefaultGroup);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_weakest_group_determines_the_fault_tolerance_and_can_reject_a_removal()
    {
        await RemoveThirdAsync(_shards[3]);
        TestTerminal status = await RunAsync(8, "status", "--check", "--json");
        await _shards[3].Roster.ChangeAsync(new(MembershipChange.None.Remove(_nodes[1].Id)), Limit, Cancellation);

        TestTerminal refused = await RunAsync(6, "member", "remove", $"{_nodes[0].Id}", "--yes");

        Assert.Contains("\"canLose\":0", status.Out, StringComparison.Ordinal);
        Assert.Contains("group g103: 2/2 voters up, tolerates 0 failures", status.Out, StringComparison.Ordinal);
        Assert.Contains("rejected by group g103", refused.Talk, StringComparison.Ordinal);
        Assert.Equal(3, (await _nodes[0].Group().Roster.ListAsync(Limit, Cancellation)).Members.Length);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_group_without_a_leader_fails_the_check_and_leaves_a_removal_incomplete()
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
        await AssertThirdIsAsync(null);
    }

    [Fact]
    public async Task A_node_stops_after_the_last_group_has_removed_it()
    {
        TestTerminal stop = await RunAsync(0, "stop", $"{Third.Id}", "--json");

        Assert.Contains("\"told\":true", stop.Out, StringComparison.Ordinal);
        Assert.Null(await Third.Failed.WaitAsync(Limit, Cancellation));
    }

    [Fact]
    public async Task Stop_warns_if_a_group_could_not_notify_the_node()
    {
        GraftGroup shard = await _nodes[0].CreateGroupAsync(UnhostedByThird, Limit, Cancellation);
        await shard.WriteAsync(new byte[1], cancellation: Cancellation);

        TestTerminal stop = await RunAsync(0, "stop", $"{Third.Id}");

        Assert.Contains("did not respond to the shutdown request", stop.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_is_removed_with_keep_running_can_be_added_back()
    {
        await RunAsync(0, "member", "remove", $"{Third.Id}", "--yes", "--keep-running");
        await AssertThirdIsAsync(null);

        await RunAsync(0, "member", "add", $"{Third.Address}", "--yes");
        foreach (GraftGroup group in _shards.Append(_nodes[0].Group()))
        {
            Assert.NotNull((await group.Roster.ListAsync(Limit, Cancellation)).Find(Third.Id));
            await UntilAsync(group, view => view.Find(Third.Id) is { Member.IsVoter: true });
        }

        Assert.False((await Third.Removed).ShallStop);
        Assert.False(Third.Failed.IsCompleted);
    }

    [Fact]
    public async Task Repeating_an_add_with_the_same_role_covers_the_remaining_groups()
    {
        await RemoveThirdAsync(_shards[3]);

        await RunAsync(6, "member", "add", $"{Third.Address}", "--yes", "--learner");
        TestTerminal added = await RunAsync(0, "member", "add", $"{Third.Address}", "--yes");
        TestTerminal refused = await RunAsync(6, "member", "add", $"{Third.Address}", "--yes");

        Assert.EndsWith(" in group g103\n", added.Out, StringComparison.Ordinal);
        Assert.Contains("already a member", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_node_that_is_added_back_joins_only_the_new_groups_that_it_can_host()
    {
        await RunAsync(0, "member", "remove", $"{Third.Id}", "--yes", "--keep-running");
        GraftGroup unhosted = await _nodes[0].CreateGroupAsync(UnhostedByThird, Limit, Cancellation);
        GraftGroup hosted = await _nodes[0].CreateGroupAsync(new GroupId(300), Limit, Cancellation);

        TestTerminal added = await RunAsync(0, "member", "add", $"{Third.Address}", "--yes");

        Assert.EndsWith($" in the default group and {Shards}\n", added.Out, StringComparison.Ordinal);
        await UntilAsync(hosted, view => view.Find(Third.Id) is { Member.IsVoter: true });
        Assert.Null((await unhosted.Roster.ListAsync(Limit, Cancellation)).Find(Third.Id));
    }

    [Fact]
    public async Task An_add_that_is_canceled_during_the_handshake_reports_an_interruption()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var interrupt = new CancellationTokenSource();
        string[] typed = ["member", "add", $"{listener.LocalEndpoint}", "-c", $"{Third.Address}", "--timeout", "5m"];
        ParseResult parsed = GraftProgram.Read(typed, new TestTerminal().Terminal).Typed;

        Task<int> add = ((AsynchronousCommandLineAction)parsed.Action!).InvokeAsync(parsed, interrupt.Token);
        using Socket http = await listener.AcceptSocketAsync(Cancellation);
        await http.ReceiveAsync(new byte[1024], Cancellation);
        await http.SendAsync("This is not HTTP.\r\n"u8.ToArray(), Cancellation);
        using Socket handshake = await listener.AcceptSocketAsync(Cancellation);
        await interrupt.CancelAsync();

        Assert.Equal(FailureCode.Interrupted, (await Assert.ThrowsAsync<FailureException>(() => add)).Failure.Code);
    }

    internal static async Task UntilAsync(GraftGroup group, Predicate<MembersView> isDone)
    {
        while (await group.Roster.ListAsync(Limit, Cancellation) is var view && (view.IsChanging || !isDone(view)))
        {
            await Task.Delay(10, Cancellation);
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
        new TestTerminal().ExpectAsync(code, [.. typed, "-c", $"{_nodes[0].Address}", "--timeout", "5m"]);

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
