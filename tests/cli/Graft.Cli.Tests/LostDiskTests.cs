using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>A node that lost its disk rejoins as a new node, so two members share its name and address.</summary>
public sealed class LostDiskTests
{
    private static readonly Membership Members = Membership.Of(1, 2, 3, 4);
    private static readonly MembersView View = new(
        new NodeId(1),
        new Term(7),
        new LogIndex(12),
        new LogIndex(40),
        Members,
        IsChanging: false,
        [
            Member(1, "a", "10.0.0.1:8080"),
            Member(2, "b", "10.0.0.2:8080"),
            Member(3, "c", "10.0.0.3:8080", isUp: false),
            Member(4, "c", "10.0.0.3:8080"),
        ]
    );

    [Theory]
    [InlineData("c")]
    [InlineData("10.0.0.3:8080")]
    public void An_ambiguous_name_or_address_is_rejected(string called)
    {
        Failure refused = Assert.Throws<FailureException>(() => NodeNames.FindMember(View, called)).Failure;

        Assert.Equal(FailureCode.Refused, refused.Code);
        Assert.Contains("n3 at 10.0.0.3:8080, last contact: 9 s", refused.Facts);
        Assert.Equal(new NodeId(3), NodeNames.FindMember(View, "n3").Node);
        Assert.Equal(new NodeId(2), NodeNames.FindMember(View, "b").Node);
    }

    /// <summary>"remove c" would be ambiguous.</summary>
    [Fact]
    public void Members_that_share_a_name_are_shown_by_id() =>
        Assert.Equal(
            ["a", "b", "n3", "n4"],
            View.Members.Select(static member => NodeNames.Name(NodeNames.Distinct(View, member)))
        );

    /// <summary>Members that joined under release 0.2.0 have no name, whereas their successors get one.</summary>
    [Fact]
    public void An_unnamed_member_that_shares_its_address_is_specified_by_id()
    {
        MembersView view = View with { Members = View.Members.SetItem(2, View.Members[2] with { Name = "" }) };

        string advice = SampleHealth.Advice(view);

        Assert.EndsWith("remove the old member: graft member remove n3\n", advice, StringComparison.Ordinal);
    }

    [Fact]
    public void The_advice_is_to_take_out_the_one_that_is_gone()
    {
        Checks checks = SampleHealth.Doctor(View);

        Assert.Contains("graft member remove n3", checks.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "as a new node; remove the old member: graft member remove n3\n",
            SampleHealth.Advice(View),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// Until a replacement can vote, the cluster needs every remaining voter, so the advice has no command to remove
    /// this one.
    /// </summary>
    [Fact]
    public void A_voter_that_is_down_is_started_again_or_replaced()
    {
        const string Advice = "restart c. If its machine is permanently lost, replace the member";
        MembersView lost = View with { Members = View.Members.RemoveAt(3) };
        Checks checks = SampleHealth.Doctor(lost);

        Assert.Equal($"next: {Advice}: graft help replace-a-machine\n", SampleHealth.Advice(lost));
        string[] words = checks.ToString().Split(default(char[]), StringSplitOptions.RemoveEmptyEntries);
        Assert.Contains(Advice, string.Join(' ', words), StringComparison.Ordinal);
    }

    [Fact]
    public void The_member_of_a_lost_disk_stays_until_its_successor_votes()
    {
        MemberView successor = View.Members[3];
        Member joining = successor.Member with { Role = MemberRole.Joining, VotesInOutgoing = false };
        MembersView view = View with { Members = View.Members.SetItem(3, successor with { Member = joining }) };

        Assert.EndsWith(
            "rejoined as a new node; once the new node is a voter, remove the old member: graft member remove n3\n",
            SampleHealth.Advice(view),
            StringComparison.Ordinal
        );
    }

    /// <summary>The old node was killed a moment ago, and the leader has not noticed yet.</summary>
    [Fact]
    public void A_new_node_that_has_not_answered_yet_is_not_taken_for_the_lost_one()
    {
        MemberView old = View.Members[2] with { SilentFor = TimeSpan.FromMilliseconds(400), IsReachable = true };
        MemberView joining = View.Members[3] with
        {
            Member = new Member(new NodeId(4), MemberRole.Joining),
            Phase = CatchUpPhase.Unheard,
            SilentFor = TimeSpan.FromMilliseconds(20),
        };
        MembersView view = View with { Members = View.Members.SetItem(2, old).SetItem(3, joining) };

        Assert.Equal("next: c has not responded yet. Check again: graft status\n", SampleHealth.Advice(view));
    }

    [Fact]
    public void Suggested_commands_target_the_same_cluster()
    {
        SeedList seeds = SeedList.Choose(["10.0.0.1:8080", "10.0.0.2:8080"], new TestTerminal().Terminal);
        Checks checks = SampleHealth.Doctor(View, seeds.CommandSuffix);

        Assert.Contains(
            "run: graft member remove n3 -c 10.0.0.1:8080,10.0.0.2:8080\n",
            checks.ToString(),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "graft member remove n3 -c 10.0.0.1:8080,10.0.0.2:8080\n",
            SampleHealth.Advice(View, seeds.CommandSuffix),
            StringComparison.Ordinal
        );
        Assert.Empty(SeedList.Choose([], new TestTerminal().Terminal).CommandSuffix);
    }

    private static MemberView Member(ulong id, string name, string address, bool isUp = true) =>
        new()
        {
            Member = Members.Find(new NodeId(id))!.Value,
            Name = name,
            Address = address,
            Phase = CatchUpPhase.CaughtUp,
            Match = new LogIndex(40),
            Lag = 0,
            SilentFor = isUp ? TimeSpan.Zero : TimeSpan.FromSeconds(9),
            IsReachable = isUp,
        };
}
