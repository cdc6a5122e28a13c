using Graft.Consensus;

namespace Graft.Tests;

public sealed class MembershipStepsTests
{
    [Theory]
    [InlineData(MemberRole.Learner, MemberRole.Voter, 1, MembershipVerb.Demote)]
    [InlineData(MemberRole.Learner, MemberRole.Voter, 2, null)]
    [InlineData(MemberRole.Voter, MemberRole.Learner, 1, MembershipVerb.Promote)]
    [InlineData(MemberRole.Voter, MemberRole.Joining, 1, null)]
    [InlineData(MemberRole.Joining, MemberRole.Voter, 1, null)]
    public void A_dependent_group_follows_a_members_role(
        MemberRole main,
        MemberRole pages,
        uint leader,
        MembershipVerb? expected
    )
    {
        PendingEdit[] changes = MembershipSteps.ListDifferences(
            WithSecond(main),
            WithSecond(pages),
            new NodeId(leader)
        );

        Assert.Equal(expected, changes.Select(static change => change.Verb).SingleOrDefault());

        static Membership WithSecond(MemberRole role) =>
            Membership.Of([new Member(new NodeId(1), MemberRole.Voter), new Member(new NodeId(2), role)]);
    }

    [Fact]
    public void Each_promotion_is_tried_separately_and_before_a_removal()
    {
        (NodeId fourth, NodeId fifth) = (new(4), new(5));
        var pages = Membership.Of([
            .. Membership.Of(1, 2, 3).Members,
            new(fourth, MemberRole.Learner),
            new(fifth, MemberRole.Learner),
        ]);

        Assert.Equal(
            ["promote n4", "promote n5", "remove n2"],
            MembershipSteps
                .Order(MembershipSteps.ListDifferences(Membership.Of(1, 3, 4, 5), pages, new NodeId(1)))
                .Select(static step => string.Join(", ", step))
        );
    }

    [Fact]
    public void The_stored_form_of_a_pending_edit_never_changes()
    {
        var edit = new PendingEdit(new NodeId(7), MembershipVerb.Remove, Stops: true, IsForced: true);

        Assert.Equal((0x538454127B09649AUL, "pending/remove/7/sf"), (edit.Key.Value, edit.Row));
        Assert.Equal(edit, PendingEdit.TryParse(edit.Row));
        Assert.False(Graft.Network.NodeAddress.TryParse(edit.Row, out _, out _));
    }
}
