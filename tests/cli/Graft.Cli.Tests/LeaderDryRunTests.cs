using Graft.Consensus;
using Graft.Network;
using Graft.Run;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests that the dry run of a leadership transfer takes the page group into account.</summary>
[Trait("Tier", "All")]
public sealed class LeaderDryRunTests : IAsyncDisposable
{
    private readonly ReportingCluster _cluster = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(false, "node2 has not caught up")]
    [InlineData(true, "node2 is not a voter in the group")]
    public async Task A_dry_run_predicts_the_rejection_of_a_node_without_the_applications_data(
        bool isLearner,
        string reason
    )
    {
        await _cluster.StartAsync();
        GraftNode first = _cluster.Servers[0].Node;
        GraftGroup pages = await first.CreateGroupAsync(ProgramNode.Pages, HangLimit.Duration, Token);
        await pages.WaitAsync(ReadConsistency.Linearizable, HangLimit.Duration, Token);
        if (isLearner)
        {
            var demotion = new MembersRequest(MembershipChange.None.Demote(_cluster.Servers[2].Node.Id))
            {
                Force = true,
            };
            await pages.Roster.ChangeAsync(demotion, HangLimit.Duration, Token);
        }

        await _cluster.UntilAsync(
            () => RunAsync("node2"),
            $"{(int)FailureCode.Refused} the transfer would be rejected: {reason}"
        );
        await _cluster.UntilAsync(() => RunAsync("--step-down"), "0 would transfer leadership to node1");
        await _cluster.UntilAsync(PostAsync, reason);
        _cluster.Report = static vitals => vitals with { IsHalted = vitals.Name == "node2" };
        await _cluster.UntilAsync(PostAsync, "the state machine of node2 has halted");

        Task<string> PostAsync() => _cluster.PlanTransferAsync("node2");
    }

    [Fact]
    public async Task A_dry_run_predicts_nothing_without_the_page_group()
    {
        await _cluster.StartAsync();

        await _cluster.UntilAsync(() => RunAsync("node1"), "can't predict the transfer");
        await _cluster.UntilAsync(() => _cluster.PlanTransferAsync("node1"), "is unknown");
    }

    private Task<string> RunAsync(string target) => _cluster.RunAsync("leader", target, "--dry-run");
}
