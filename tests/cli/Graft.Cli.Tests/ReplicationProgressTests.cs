using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Run;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the reports about members that lag in a group other than the default group.</summary>
[Trait("Tier", "All")]
public sealed class ReplicationProgressTests : IAsyncDisposable
{
    private readonly ReportingCluster _cluster = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(CatchUpPhase.CaughtUp, 10, 90_000, 50_000, false)] // Busy.
    [InlineData(CatchUpPhase.Unheard, 0, 50_000, 50_000, false)] // Just after an election.
    [InlineData(CatchUpPhase.CaughtUp, 10, 40_000, 40_000, false)] // The next leader's log is shorter.
    [InlineData(CatchUpPhase.CaughtUp, 49_900, 50_000, 49_950, true)]
    [InlineData(CatchUpPhase.Snapshot, 10, 50_000, 10, true)]
    public async Task A_voter_lags_unless_it_reaches_the_leaders_earlier_index(
        CatchUpPhase phase,
        uint match,
        uint nextLast,
        uint nextMatch,
        bool isLagging
    )
    {
        List<NodeId>? lagging = await ReplicationProgress.FindLaggingAsync(
            View(50_000, match, phase),
            View(7, 7),
            () => Task.FromResult<MembersView?>(View(nextLast, nextMatch)),
            TimeProvider.System,
            TimeSpan.Zero
        );

        Assert.Equal(isLagging ? [new NodeId(3)] : [], lagging);
    }

    [Theory]
    [InlineData(50, true)]
    [InlineData(40, false)]
    public async Task A_witness_lags_if_it_lacks_entries_that_the_other_voters_have(uint stored, bool isLagging)
    {
        MembersView view = View(50, 40);
        MemberView witness = view.Members[2] with { Member = view.Members[2].Member with { IsWitness = true } };
        view = view with { Members = [view.Members[0], view.Members[1] with { Match = new(stored) }, witness] };

        List<NodeId>? lagging = await ReplicationProgress.FindLaggingAsync(
            view,
            view,
            () => Task.FromResult<MembersView?>(view),
            TimeProvider.System,
            TimeSpan.Zero
        );
        GroupFacts inNode = new GroupProgress(view, view.Last, view.Last).ToFacts(default, view);

        Assert.Equal((isLagging, isLagging), (lagging!.Contains(witness.Node), inNode.IsLagging(witness.Node)));
    }

    [Fact]
    public async Task The_lag_is_unknown_if_the_leader_stops_responding()
    {
        List<NodeId>? lagging = await ReplicationProgress.FindLaggingAsync(
            View(50, 49),
            View(7, 7),
            static () => Task.FromResult<MembersView?>(null),
            TimeProvider.System,
            TimeSpan.Zero
        );

        Assert.Null(lagging);
    }

    [Fact]
    public async Task The_wait_ends_when_the_lagging_voter_goes_down()
    {
        MembersView first = View(50, 49);
        var views = new Queue<MembersView?>([
            null,
            first with
            {
                Members = [.. first.Members[..2], first.Members[2] with { IsReachable = false }],
            },
        ]);

        List<NodeId>? lagging = await ReplicationProgress.FindLaggingAsync(
            first,
            first,
            () => Task.FromResult(views.Dequeue()),
            TimeProvider.System,
            TimeSpan.MaxValue
        );

        Assert.Equal([new NodeId(3)], lagging);
    }

    [Fact]
    public void Every_format_says_that_the_lag_is_unknown()
    {
        MemberHealth vitals = MemberHealth.None with { IsLagUnknown = true };
        TableFormat shape = GraftProgram.Read(["status", "-o", "table"], new TestTerminal().Terminal).Shape;

        Assert.Matches("^.* UNKNOWN .*lag is unknown", StatusText.ForPeople(default, View(7, 7), vitals, shape));
        Assert.EndsWith(" lag=unknown", StatusText.Line(default, View(7, 7), vitals), StringComparison.Ordinal);
        Assert.True((bool?)JsonNode.Parse(StatusText.Json(default, View(7, 7), vitals))!["lagUnknown"]);
    }

    [Fact]
    public void A_watch_does_not_announce_a_lagging_voter_as_caught_up()
    {
        MembersView view = View(7, 7);
        var changes = new ClusterChanges(static node => node.ToString());
        Assert.Single(changes.Observe(default, view));
        changes.Await("n3");

        Assert.Empty(
            changes.Observe(default, view, MemberHealth.None with { Lagging = SampleHealth.Lagging(view, 3) })
        );
        Assert.Empty(changes.Observe(default, view, MemberHealth.None with { IsLagUnknown = true }));
        Assert.Matches("^n3 is back", Assert.Single(changes.Observe(default, view, MemberHealth.None)));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    public async Task The_status_starts_over_if_the_leader_changes_during_the_wait(uint nextTerm, int expectedQueries)
    {
        var views = new Queue<MembersView>([View(7, 7), View(8, 8) with { Term = new Term(nextTerm) }]);
        int queries = 0;

        (_, MembersView? view, _, _) = await HealthQuery.ObserveAsync(
            () => Task.FromResult<(ClusterId, MembersView?, LeaderlessView?)>((default, views.Dequeue(), null)),
            _ => Task.FromResult(MemberHealth.None with { IsLagUnknown = ++queries == 1 })
        );

        Assert.Equal((new Term(nextTerm), expectedQueries), (view!.Term, queries));
    }

    [Theory]
    [InlineData(4, true, 1, "^WARNING degraded")] // A new machine, which doesn't vote in the page group yet.
    [InlineData(3, true, 0, "^WARNING degraded")]
    [InlineData(3, false, 0, "^CRITICAL degraded.*writes wait for a lagging voter")]
    public void The_tolerance_follows_the_quorum_of_each_group(int lagging, bool isSecondUp, int canLose, string check)
    {
        MembersView pages = View(9, 9);
        MemberView[] members =
        [
            .. pages.Members,
            pages.Members[2] with
            {
                Member = new Member(new NodeId(4), MemberRole.Voter),
            },
        ];
        members[1] = members[1] with { IsReachable = isSecondUp };
        MembersView view = pages with
        {
            Members = [.. members],
            Membership = Membership.Of([.. members.Select(static member => member.Member)]),
        };
        MemberHealth vitals = MemberHealth.None with
        {
            Pages = pages,
            Lagging = SampleHealth.Lagging(pages, (ulong)lagging, ProgramNode.Pages),
        };

        HealthReport health = ClusterHealth.Of(view, vitals);

        Assert.Equal(canLose, health.CanLose);
        Assert.Matches(check, StatusCheck.Of(health).Summary);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(4, false)] // Not a member of the page group.
    public void The_application_is_moving_while_another_machine_leads_the_cluster(uint leader, bool isMoving) =>
        Assert.Equal(
            isMoving,
            ClusterHealth
                .Of(
                    View(7, 7) with
                    {
                        Leader = new NodeId(leader),
                    },
                    new([new(new NodeId(1), new() { Program = "site", ProgramState = ProgramState.Up })])
                    {
                        Pages = View(9, 9),
                    }
                )
                .Fails(ApplicationRules.Moving)
        );

    [Fact]
    public void The_console_compares_a_voter_with_the_leaders_earlier_index()
    {
        TimeSpan now = TimeSpan.Zero;
        var history = new LagHistory();

        Assert.False(IsLagging(View(100, 10)));
        Assert.False(IsLagging(View(200, 50)));
        Assert.True(IsLagging(View(300, 99)));
        Assert.True(IsLagging(View(400, 199))); // Steadily behind.
        Assert.False(IsLagging(View(90_000, 300))); // Busy.
        Assert.False(IsLagging(View(90_000, 0, CatchUpPhase.Unheard) with { Term = new Term(2) }));
        Assert.False(IsLagging(View(90_000, 0, CatchUpPhase.Probing) with { Term = new Term(2) }));
        Assert.True(IsLagging(View(90_000, 0, CatchUpPhase.Snapshot) with { Term = new Term(2) }));

        bool IsLagging(MembersView view)
        {
            now += TimeSpan.FromSeconds(3);
            return history.Record(view, now).IsLagging(new NodeId(3));
        }
    }

    [Theory]
    [InlineData("absent")]
    [InlineData("learner")]
    [InlineData("silent")]
    public async Task A_voter_lags_while_it_does_not_count_toward_the_page_groups_quorum(string state)
    {
        MembersView pages = View(9, 9);
        MemberView[] third = state switch
        {
            "learner" => [pages.Members[2] with { Member = new Member(new NodeId(3), MemberRole.Learner) }],
            "silent" => [pages.Members[2] with { IsReachable = false, SilentFor = TimeSpan.FromMinutes(1) }],
            _ => [],
        };
        pages = pages with { Members = [.. pages.Members[..2], .. third] };

        List<NodeId>? lagging = await ReplicationProgress.FindLaggingAsync(
            pages,
            View(7, 7),
            () => Task.FromResult<MembersView?>(pages),
            TimeProvider.System,
            TimeSpan.Zero
        );

        Assert.Equal([new NodeId(3)], lagging);
    }

    [Theory]
    [InlineData(true, CatchUpPhase.Snapshot, 9, " 9 +3,001 ", 3001)]
    [InlineData(false, CatchUpPhase.Snapshot, 9, " 7 +3,001 ", 3001)]
    [InlineData(true, CatchUpPhase.Probing, 0, " - +- +- ", 0)]
    [InlineData(false, CatchUpPhase.Unheard, 0, " 7 +0 ", 0)]
    public void The_status_shows_the_highest_known_lag(
        bool isPages,
        CatchUpPhase phase,
        uint match,
        string row,
        int lag
    )
    {
        MembersView other = View(3010, match, phase);
        MemberHealth vitals = isPages
            ? MemberHealth.None with
            {
                Pages = other,
            }
            : MemberHealth.None with
            {
                Groups = new OtherGroups([new(new GroupId(100), other, null!)], []),
            };
        TableFormat shape = GraftProgram.Read(["status", "-o", "table"], new TestTerminal().Terminal).Shape;

        string table = MembersText.Table(View(7, 7), vitals, shape);
        JsonNode json = JsonNode.Parse(StatusText.Json(default, View(7, 7), vitals))!["members"]![2]!;

        Assert.Matches($"n3 .*{row}", table);
        Assert.Equal((7, 0, lag), ((int)json["index"]!, (int)json["trailsBy"]!, (int)json["maxTrailsBy"]!));
    }

    [Fact]
    public async Task A_voter_without_the_applications_data_is_reported()
    {
        await _cluster.StartAsync();
        await _cluster.Servers[0].Node.CreateGroupAsync(ProgramNode.Pages, HangLimit.Duration, Token);

        await Task.WhenAll(
            UntilAsync(() => _cluster.RunAsync("status", "--check"), "node2 has not caught up"),
            UntilAsync(() => _cluster.RunAsync("doctor"), "3 of 3 voters up; the cluster tolerates 0 failures"),
            UntilAsync(
                () => _cluster.RunAsync("status", "-o", "table"),
                "DEGRADED  3/3 voters up, tolerates 0 failures",
                "node2 has not caught up"
            ),
            UntilAsync(QueryThroughSeedAsync, "found the page group"),
            UntilReportedAsync("cluster"),
            UntilReportedAsync("cluster?scope=all")
        );

        Task UntilReportedAsync(string route) =>
            UntilAsync(
                () => _cluster.GetAsync(route),
                "\"application\":",
                "no-tolerance",
                "\"health\":\"DEGRADED\",\"can_lose\":0",
                "node2 has not caught up"
            );
    }

    [Fact]
    public void A_voter_without_an_application_gets_its_own_advice()
    {
        MembersView view = View(7, 7);
        var vitals = new MemberHealth([new(new NodeId(3), new NodeVitals())]);

        vitals = vitals with { Lagging = SampleHealth.Lagging(view, 3) };
        Assert.Equal("n3 has not caught up\n", ConditionText.Lines(ClusterHealth.Of(view, vitals)));
        Assert.Matches(
            "start it with graft run",
            ConditionText.Lines(ClusterHealth.Of(view, vitals with { Pages = view }))
        );
    }

    // As behind a port forward, no member can be reached at its own address.
    private async Task<string> QueryThroughSeedAsync()
    {
        Invocation run = GraftProgram.Read(
            ["status", "-c", $"{_cluster.Servers[0].Address}"],
            new TestTerminal().Terminal
        );
        if (await MembersQuery.QueryAsync(run, Token) is not { View: var view })
        {
            return "no leader";
        }

        view = view with { Members = [.. view.Members.Select(static member => member with { Address = "" })] };
        MemberHealth vitals = await HealthReports.QueryAsync(run, view, Token);
        return
            await ReplicationProgress.AddPagesAsync(run, view, vitals, Token)
                is { Pages: not null, IsIncomplete: false }
            ? "found the page group"
            : "no page group";
    }

    // On an overloaded machine, any node can appear to be down for a while.
    internal static Task UntilAsync(Func<Task<string>> query, params string[] expected) =>
        Poll.UntilAsync(query, text => expected.All(part => text.Contains(part, StringComparison.Ordinal)));

    // Three voters, of which the last has the given progress.
    internal static MembersView View(ulong last, ulong match, CatchUpPhase phase = CatchUpPhase.CaughtUp)
    {
        MemberView[] members = [Voter(1, last), Voter(2, last), Voter(3, match) with { Phase = phase }];
        var membership = Membership.Of([.. members.Select(static member => member.Member)]);
        return new MembersView(
            new NodeId(1),
            new Term(1),
            default,
            new LogIndex(last),
            membership,
            false,
            [.. members]
        );

        MemberView Voter(ulong id, ulong index) =>
            new()
            {
                Member = new Member(new NodeId(id), MemberRole.Voter),
                Address = "",
                Phase = CatchUpPhase.CaughtUp,
                Match = new LogIndex(index),
                Lag = last - index,
                SilentFor = TimeSpan.Zero,
                IsReachable = true,
            };
    }
}
