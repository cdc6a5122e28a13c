using Graft.Consensus;
using Graft.Network;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests the checks of <c>graft status</c> against the nodes a, b and c, in virtual time.</summary>
public sealed class StatusGateTests
{
    private readonly TaskCompletionSource _applied = new();
    private MemoryCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void The_gate_waits_until_the_previous_node_is_back() =>
        Play(async () =>
        {
            await _cluster.StopAsync("c");
            Assert.Matches("writes would stop", await RunAsync(8, "--can-restart b:4001 --wait 3s"));
            Assert.Matches("\"canRestart\":false.*\"id\":\"down\"", await RunAsync(8, "--can-restart --json"));
            Assert.Matches("the cluster can spare c:4001, but", await RunAsync(8, "--can-restart c:4001"));

            Task<string> gate = RunAsync(0, "--can-restart b:4001 --wait 5m");
            await Task.Delay(TimeSpan.FromSeconds(5), _cluster.World.Time, Token);
            Assert.False(gate.IsCompleted);
            await _cluster.StartAsync("c", "a");

            Assert.Equal("OK b:4001 can be restarted\n", await gate);
            await _cluster.StopAsync("b");
            await MemoryCluster.WriteAsync(_cluster.Nodes["a"], "x");
        });

    [Fact]
    public void A_node_that_is_down_can_be_stopped_but_no_other() =>
        Play(async () =>
        {
            await _cluster.StopAsync("c");

            Assert.Equal("OK c:4001 can be stopped\n", await RunAsync(0, "--can-stop c:4001 --wait 3s"));
            Assert.Matches("\"canStop\":false.*would stop", await RunAsync(8, "--can-stop b:4001 --wait 3s --json"));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_nodes_own_fault_prevents_its_restart_but_not_its_stop(bool sendsReport)
    {
        NodeVitals[] vitals = [new() { Name = "n0" }, new() { Name = "n1" }];
        NodeVitals broken = CredentialFileRules.ConfigurationProblem.Set(
            new() { Name = "n2", Version = "0.5.0" },
            "invalid"
        );
        ClusterFacts facts = SampleHealth.Facts("n0 n1 n2", [.. vitals, broken]);
        MemberFacts third = sendsReport ? facts.Members[2] : facts.Members[2] with { Vitals = null };
        facts = new ClusterFacts(facts.Membership, [.. facts.Members.Take(2), third], facts.Default);

        var health = HealthReport.Evaluate(facts);

        Assert.Contains(health.ForRestart(facts.Members[2].Id), static each => each.FailsCheck);
        Assert.DoesNotContain(health.ForStop(facts.Members[2].Id), static each => each.FailsCheck);
        Assert.Equal(!sendsReport, health.ForStop(facts.Members[1].Id).Any(static each => each.FailsCheck));
    }

    [Fact]
    public void Bad_arguments_fail_without_waiting() =>
        Play(async () =>
        {
            await RunAsync(6, "--can-restart nobody --wait 5h");
            await RunAsync(2, "--can-restart --check");
            await RunAsync(2, "--can-stop b:4001 --can-restart");
            await RunAsync(2, "--wait 5h");
            await RunAsync(2, "--check --wait soon");
        });

    [Fact]
    public void A_stuck_state_machine_in_any_group_fails_the_check() =>
        Play(async () =>
        {
            await BlockThirdAsync();
            Assert.Matches("^WARNING degraded.* has not applied writes", await RunAsync(8, "--check"));

            _applied.SetResult();
            await RunAsync(0, "--check --wait 5s");
        });

    [Fact]
    public void The_report_of_a_member_behind_a_firewall_is_relayed() =>
        Play(async () =>
        {
            await BlockThirdAsync();
            Invocation run = GraftProgram.Read(["status", "-c", "a:4001"], _cluster.NewTerminal().Terminal);
            MembersView view = (await MembersQuery.QueryAsync(run, Token))!.View;
            view = view with { Members = [.. view.Members.Select(static each => each with { Address = "hidden:1" })] };

            MemberHealth vitals = await HealthReports.QueryAsync(run, view, Token);

            Assert.Equal(3, vitals.All.Count);
            Assert.True(ClusterHealth.Of(view, vitals).Fails(StateRules.ApplyLag));
        });

    [Fact]
    public void A_cluster_that_has_halted_is_not_reported_as_unreachable() =>
        Play(async () =>
        {
            _cluster.Machines.Values.ToList().ForEach(static machine => machine.Poison = "x");
            await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(_cluster.Leader, "x"));
            await Task.Delay(TimeSpan.FromSeconds(3), _cluster.World.Time, Token);

            Assert.Matches("^CRITICAL halted", await RunAsync(8, "--check"));
            TestTerminal doctor = await _cluster.NewTerminal().ExpectAsync(8, "doctor", "-c", "a:4001");
            Assert.Contains("a halted node can't list the groups", doctor.Out, StringComparison.Ordinal);
        });

    private async Task BlockThirdAsync()
    {
        GraftGroup shard = await _cluster.Nodes["a"].CreateGroupAsync(new GroupId(100), TimeSpan.FromMinutes(1), Token);
        await RunAsync(0, "--check --wait 1m");
        await shard.WriteAsync(new byte[1], cancellation: Token);
        await Task.Delay(TimeSpan.FromSeconds(10), _cluster.World.Time, Token);
    }

    private void Play(Func<Task> test) =>
        MemoryCluster.Play(async cluster =>
        {
            _cluster = cluster;
            cluster.Others = (name, _) =>
                new OtherGroupsTests.Idle { Applied = name == "c" ? _applied.Task : Task.CompletedTask };
            await cluster.StartThreeAsync();
            await RunAsync(0, "--can-restart --wait 1m");
            try
            {
                await test();
            }
            finally
            {
                _applied.TrySetResult();
            }
        });

    private async Task<string> RunAsync(int code, string flags) =>
        (await _cluster.NewTerminal().ExpectAsync(code, ["status", .. flags.Split(' '), "-c", "a:4001"])).Out;
}
