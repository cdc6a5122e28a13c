using Graft.Consensus;

namespace Graft.Run.Tests;

/// <summary>Compares the cluster's members with the members that replicate the application's database.</summary>
public sealed class PageMembersTests
{
    private static readonly Membership Cluster = Membership.Of(1, 2, 3);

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
