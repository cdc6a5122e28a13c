using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Node 1 has just been elected with the vote of node 2, after node 3 was killed.</summary>
public sealed class NewLeaderTests
{
    private static readonly Membership Members = Membership.Of(1, 2, 3);
    private static readonly MembersView Elected = View(CatchUpPhase.Unheard, isReachable: true);

    [Theory]
    [InlineData(CatchUpPhase.CaughtUp, true, "DEGRADED")]
    [InlineData(CatchUpPhase.Unheard, false, "NO QUORUM")]
    public async Task Health_is_reported_once_a_quorum_has_responded_or_is_overdue(
        CatchUpPhase phase,
        bool isReachable,
        string expected
    )
    {
        var views = new Queue<MembersView>([Elected, Elected, View(phase, isReachable)]);

        MembersView view = await WaitAsync(views.Dequeue, "20m");

        Assert.Equal(expected, ClusterHealth.Of(view, MemberHealth.None).Word);
        Assert.Empty(views);
    }

    [Fact]
    public async Task The_wait_for_a_quorum_ends_at_the_commands_timeout() =>
        Assert.Same(Elected, await WaitAsync(static () => Elected, "1ms"));

    [Fact]
    public void Doctor_does_not_imply_that_the_former_leader_was_never_in_contact()
    {
        Checks checks = SampleHealth.Doctor(View(CatchUpPhase.CaughtUp, isReachable: true), "");

        Assert.Contains(
            "n3 is not responding; last contact: none since the last election",
            checks.ToString(),
            StringComparison.Ordinal
        );
    }

    private static Task<MembersView> WaitAsync(Func<MembersView> query, string timeout) =>
        PendingQuorum.WaitAsync(
            GraftProgram.Read(["status", "--timeout", timeout], new TestTerminal().Terminal),
            () => Task.FromResult(query()),
            PendingQuorum.IsPending,
            TestContext.Current.CancellationToken
        );

    private static MembersView View(CatchUpPhase second, bool isReachable) =>
        new(
            new NodeId(1),
            new Term(2),
            new LogIndex(1),
            new LogIndex(9),
            Members,
            IsChanging: false,
            [
                Member(1, CatchUpPhase.CaughtUp, isReachable: true),
                Member(2, second, isReachable),
                Member(3, CatchUpPhase.Unheard, isReachable),
            ]
        );

    private static MemberView Member(ulong id, CatchUpPhase phase, bool isReachable) =>
        new()
        {
            Member = Members.Find(new NodeId(id))!.Value,
            Name = $"n{id}",
            Address = "",
            Phase = phase,
            Match = LogIndex.Zero,
            Lag = 0,
            SilentFor = TimeSpan.Zero,
            IsReachable = isReachable,
        };
}
