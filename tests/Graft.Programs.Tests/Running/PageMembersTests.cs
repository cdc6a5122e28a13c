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
        MembershipChange change = PageMembers.NextChange(WithSecond(main), WithSecond(pages), new NodeId(leader));

        Assert.Equal(expected, change.Edits.Select(static edit => (MembershipVerb?)edit.Verb).SingleOrDefault());

        static Membership WithSecond(MemberRole role) =>
            Membership.Of([new Member(new NodeId(1), MemberRole.Voter), new Member(new NodeId(2), role)]);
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
