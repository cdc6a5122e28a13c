using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

public sealed class StatusQuorumTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_a_quorum_the_status_does_not_wait_for_the_groups(bool isCheck)
    {
        var options = new NodeOptions
        {
            DataDirectory = _directory.FullName,
            Found = true,
            SegmentBytes = 1 << 20,
            CommandBytesMax = 1 << 10,
        };
        await using GraftNode node = await GraftNode.StartAsync(
            options,
            static _ => new OtherGroupsTests.Idle(),
            Cancellation
        );
        MembersView view = await node.Group().Roster.ListAsync(TimeSpan.FromMinutes(5), Cancellation);
        MemberView leader = view.Members[0];
        MemberView lost = leader with { Member = leader.Member with { Id = new NodeId(2) }, IsReachable = false };
        view = view with { Members = [leader, lost], Membership = Membership.Of([leader.Member, lost.Member]) };
        Invocation run = GraftProgram.Read(
            ["status", "-c", $"{node.Address}", "--timeout", "5m"],
            new TestTerminal().Terminal
        );

        MemberHealth vitals = await HealthQuery.QueryHealthAsync(run, view, isCheck, Cancellation);

        Assert.Same(OtherGroups.None, vitals.Groups);
        Assert.False(ClusterHealth.Of(view, vitals).Passes);
    }
}
