using Graft.Consensus;

namespace Graft.Programs.Tests;

/// <summary>Compares the cluster's members with the members that replicate the application's database.</summary>
public sealed class PageMembersTests
{
    private static readonly Membership Cluster = Membership.Of(1, 2, 3);

    [Theory]
    [InlineData(MemberRole.Learner, MemberRole.Voter, 1, MembershipVerb.Demote)]
    [InlineData(MemberRole.Learner, MemberRole.Voter, 2, null)]
    [InlineData(MemberRole.Voter, MemberRole.Learner, 1, MembershipVerb.Promote)]
    [InlineData(MemberRole.Voter, MemberRole.Joining, 1, null)]
    [InlineData(MemberRole.Joining, MemberRole.Voter, 1, null)]
    public void The_page_group_follows_a_members_role(
        MemberRole main,
        MemberRole pages,
        uint leader,
        MembershipVerb? expected
    )
    {
        List<MembershipChange> changes = PageMembers.ListChanges(
            WithSecond(main),
            WithSecond(pages),
            new NodeId(leader)
        );

        Assert.Equal(
            expected,
            changes.Select(static change => (MembershipVerb?)change.Edits.Single().Verb).SingleOrDefault()
        );

        static Membership WithSecond(MemberRole role) =>
            Membership.Of([new Member(new NodeId(1), MemberRole.Voter), new Member(new NodeId(2), role)]);
    }

    [Fact]
    public void Each_promotion_is_tried_separately_and_before_a_removal()
    {
        (NodeId fourth, NodeId fifth, MembershipChange none) = (new(4), new(5), MembershipChange.None);
        var pages = Membership.Of([
            .. Cluster.Members,
            new(fourth, MemberRole.Learner),
            new(fifth, MemberRole.Learner),
        ]);

        Assert.Equal(
            [$"{none.Promote(fourth)}", $"{none.Promote(fifth)}", $"{none.Remove(new NodeId(2))}"],
            PageMembers
                .ListChanges(Membership.Of(1, 3, 4, 5), pages, new NodeId(1))
                .Select(static change => $"{change}")
        );
    }

    [Fact]
    public void There_is_no_warning_if_all_machines_have_the_database() =>
        Assert.Empty(PageMembers.DescribeMissing(Cluster, Membership.Of(1, 2, 3, 4)));

    [Fact]
    public void A_voter_that_lacks_the_database_is_reported() =>
        Assert.StartsWith(
            "1 of 3 machines lacks a complete copy of the application's database.",
            PageMembers.DescribeMissing(Cluster, Membership.Of(1, 2)),
            StringComparison.Ordinal
        );
}
