using Graft.Consensus;
using Graft.Network;

namespace Graft.Run.Tests;

public sealed class FailoverPolicyTests
{
    private static readonly RunFailure Crash = new("crashed");

    private readonly SteppedClock _clock = new();

    [Fact]
    public void An_application_that_fails_everywhere_rotates_with_back_off() =>
        Assert.Equal(
            "0+1 0+2 0+0 1+1 1+2 1+0 2+1 2+2 2+5 0+10 1+10 2+10 0+20 1+20 2+20 0+40 1+40 2+40 0+60 1+60",
            Simulate(machines: 3, attempts: 20, Crash)
        );

    [Fact]
    public void A_failed_health_check_moves_the_application_at_once() =>
        Assert.Equal("0+0 1+0 2+5 0+5", Simulate(machines: 3, attempts: 4, Crash with { IsUnhealthy = true }));

    [Fact]
    public void A_single_machine_restarts_with_back_off() =>
        Assert.Equal("0+1 0+2 0+4 0+8 0+16 0+32 0+60 0+60", Simulate(machines: 1, attempts: 8, Crash));

    [Fact]
    public void A_machine_that_returns_leadership_without_a_failure_is_not_chosen_forever()
    {
        var policy = new FailoverPolicy(_clock);
        var fresh = new NodeVitals { ProgramState = ProgramState.Standby };
        (NodeId, NodeVitals)[] candidates = [(new NodeId(1), fresh), (new NodeId(2), fresh)];
        var choices = new List<(NodeId?, TimeSpan)>();

        for (int failures = 3; failures <= 5; failures++)
        {
            choices.Add(policy.Choose(failures, candidates));
            _clock.Advance(1);
        }

        Assert.Equal(
            [(new NodeId(1), TimeSpan.Zero), (new NodeId(2), TimeSpan.Zero), (new NodeId(1), TimeSpan.FromSeconds(20))],
            choices
        );
    }

    // Returns each attempt's machine, and the delay in seconds that follows the attempt.
    private string Simulate(int machines, int attempts, RunFailure failure)
    {
        ProgramHealth[] health = [.. Enumerable.Range(0, machines).Select(_ => new ProgramHealth(_clock))];
        FailoverPolicy[] policies = [.. health.Select(_ => new FailoverPolicy(_clock))];
        var history = new List<string>();
        for (int leader = 0; history.Count < attempts; )
        {
            _clock.Advance(1);
            int failures = health[leader].Failed(failure.Reason);
            (NodeId? target, TimeSpan delay) = policies[leader]
                .Choose(
                    failures,
                    [
                        .. from other in Enumerable.Range(0, machines)
                        where other != leader && FailoverPolicy.ShouldMove(failures, failure)
                        select (new NodeId((ulong)other + 1), health[other].Describe(new NodeVitals())),
                    ]
                );
            history.Add($"{leader}+{(int)delay.TotalSeconds}");
            _clock.Advance(delay.TotalSeconds);
            leader = target is { } next ? (int)next.Value - 1 : leader;
        }

        return string.Join(' ', history);
    }
}
