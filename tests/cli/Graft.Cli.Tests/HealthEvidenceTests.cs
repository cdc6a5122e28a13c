using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using static Graft.Cli.Tests.ReplicationProgressTests;

namespace Graft.Cli.Tests;

/// <summary>Tests that missing or outdated information doesn't count as evidence of health.</summary>
public sealed class HealthEvidenceTests
{
    private static readonly NodeId Third = new(3);

    [Theory]
    [InlineData(0.1, 100, false, true)] // Busy.
    [InlineData(0.1, 99, false, false)]
    [InlineData(6, 100, false, true)]
    [InlineData(6, 99, true, false)]
    [InlineData(60, 99, true, false)]
    [InlineData(60, 100, false, false)] // The voter may have stalled during the pause.
    [InlineData(60, 200, false, true)]
    public void Only_a_recent_index_shows_that_a_voter_is_up_to_date(
        double pause,
        uint match,
        bool isLagging,
        bool isUpToDate
    )
    {
        var history = new LagHistory();
        Assert.True(history.Record(View(100, 10), TimeSpan.Zero).IsInconclusive);

        GroupProgress progress = history.Record(View(200, match), TimeSpan.FromSeconds(pause));

        Assert.Equal((isLagging, isUpToDate), (progress.IsLagging(Third), progress.IsUpToDate(Third)));
    }

    [Theory]
    [InlineData(9, CatchUpPhase.CaughtUp, 3, null, 1)]
    [InlineData(8, CatchUpPhase.CaughtUp, 3, "n3 hasn't acknowledged the latest entries yet", 0)]
    [InlineData(0, CatchUpPhase.Unheard, 3, "n3 hasn't acknowledged the latest entries yet", 0)]
    [InlineData(9, CatchUpPhase.CaughtUp, 2, "no health report from n3", 0)]
    public void An_unverified_voter_does_not_add_to_the_tolerance(
        uint match,
        CatchUpPhase phase,
        int reports,
        string? gap,
        int spares
    )
    {
        MembersView view = View(7, 7);
        MemberFacts[] members =
        [
            .. view.Members.Select(
                (each, index) =>
                    new MemberFacts(each.Member, $"{each.Node}", true, index < reports ? new NodeVitals() : null)
            ),
        ];
        var facts = new ClusterFacts(view.Membership, members, new GroupFacts(GraftNode.DefaultGroup, view))
        {
            Pages = new LagHistory().Record(View(9, match, phase), TimeSpan.Zero).ToFacts(new GroupId(2), view),
        };

        var health = HealthReport.Evaluate(facts);

        Assert.Equal(
            (gap, spares),
            (health.Conditions.SingleOrDefault(static each => each.Kind == EvidenceRules.Gap)?.Summary, health.CanLose)
        );
    }

    [Theory]
    [InlineData("responds", false)]
    [InlineData("unreachable", true)]
    [InlineData("no leader", true)]
    public async Task A_member_is_silent_until_the_leader_hears_from_it_again(string outcome, bool isSilent)
    {
        MembersView view = View(7, 7);
        MemberView quiet = view.Members[2] with { SilentFor = TimeSpan.FromDays(1) };
        var views = new Queue<MembersView?>([
            view with
            {
                Members = [quiet],
            },
            outcome switch
            {
                "responds" => view,
                "unreachable" => view with { Members = [quiet with { IsReachable = false }] },
                _ => null,
            },
        ]);

        List<MemberView> silent = await SilentMembers.FindAsync(
            [quiet],
            () => Task.FromResult(views.Dequeue()),
            TimeProvider.System,
            TimeProvider.System.GetTimestamp(),
            TimeSpan.MaxValue
        );

        Assert.Equal(isSilent ? [quiet] : [], silent);
        Assert.Empty(views);
    }

    [Fact]
    public void The_check_passes_only_when_every_step_of_a_failover_is_complete()
    {
        MembersView view = View(7, 7);
        MemberHealth complete = Application(isUp: true) with { Pages = View(9, 9) };

        Assert.Matches("^OK ", Check(complete));
        Assert.Matches(
            "^WARNING .*has not caught up",
            Check(complete with { Lagging = SampleHealth.Lagging(view, 2) })
        );
        Assert.Matches("^WARNING .*lag is unknown", Check(complete with { IsLagUnknown = true }));
        Assert.Matches("^WARNING .*no health report", Check(complete with { Unreported = [view.Members[2]] }));

        string Check(MemberHealth vitals) => StatusCheck.Of(ClusterHealth.Of(view, vitals)).Summary;
    }

    [Fact]
    public void Every_format_says_that_the_application_is_moving()
    {
        MembersView view = View(7, 7) with { Leader = Third };
        MemberHealth vitals = Application(isUp: true) with { Pages = View(9, 9) };

        JsonNode json = JsonNode.Parse(
            StatusText.Json(default, view, vitals, StatusCheck.Of(ClusterHealth.Of(view, vitals)))
        )!;

        Assert.False((bool?)json["check"]!["passed"]);
        Assert.Matches("^WARNING application-moving", (string?)json["check"]!["summary"]);
        Assert.Equal((false, true), ((bool)json["application"]!["healthy"]!, (bool)json["application"]!["moving"]!));
        Assert.Matches("about to move", ProgramText.Lines(ClusterHealth.Of(view, vitals)));
        Assert.Matches(" moving=true", StatusText.Line(default, view, vitals));
    }

    [Fact]
    public void A_missing_report_makes_the_cluster_and_the_application_unknown()
    {
        MembersView view = View(7, 7);
        MemberHealth vitals = Application(isUp: false) with { Unreported = [view.Members[2]] };

        JsonNode json = JsonNode.Parse(StatusText.Json(default, view, vitals))!;

        Assert.Equal(("unknown", 0), ((string?)json["health"], (int)json["canLose"]!));
        Assert.Equal("unknown", (string?)json["application"]!["state"]);
        Assert.Matches(
            "may be running on a node that sent no report",
            ProgramText.Lines(ClusterHealth.Of(view, vitals))
        );
    }

    [Fact]
    public void A_lost_voter_that_only_the_page_group_has_lowers_the_tolerance()
    {
        MembersView view = View(7, 7);
        MemberView lost = view.Members[2] with
        {
            Member = new Member(new NodeId(4), MemberRole.Voter),
            IsReachable = false,
        };
        MembersView pages = view with
        {
            Members = view.Members.Add(lost),
            Membership = Membership.Of([.. view.Membership.Members, lost.Member]),
        };

        HealthReport health = ClusterHealth.Of(view, MemberHealth.None with { Pages = pages });

        Assert.Equal(("DEGRADED", 0), (health.Word, health.CanLose));
        Assert.Matches("was removed or demoted, but still votes", StatusCheck.Of(health).Summary);
    }

    private static MemberHealth Application(bool isUp) =>
        new([
            new(
                new NodeId(1),
                new NodeVitals { Program = "site", ProgramState = isUp ? ProgramState.Up : ProgramState.Standby }
            ),
        ]);
}
