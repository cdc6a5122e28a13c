using System.Globalization;

namespace Graft.Simulation.Nodes;

/// <summary>Waits for a condition that a healed cluster must reach, and fails the run if that takes too long.</summary>
internal sealed class ClusterWaiter(WorldLoop loop, CommandHistory history, SimulatedCluster cluster, CallTracker calls)
{
    internal const int SettleAttempts = 4;
    internal const int PollsMax = 50;

    private static readonly TimeSpan HealTime = TimeSpan.FromSeconds(90);

    internal async Task UntilAsync(Func<bool> holds, string expectation)
    {
        TimeSpan limit = loop.Elapsed + HealTime;
        while (!holds())
        {
            if (loop.Elapsed > limit)
            {
                loop.Fail(
                    $"invariant violated: within {HealTime.TotalSeconds} s without new faults, {expectation} "
                        + $"({Describe()})"
                );
            }

            await loop.DelayAsync(TimeSpan.FromMilliseconds(20));
        }
    }

    internal Task UntilLeaderAsync() => UntilAsync(cluster.HasLeader, "all nodes must follow one leader");

    internal Task UntilCallsCompleteAsync() => UntilAsync(() => calls.OpenCount == 0, "all calls must complete");

    internal string Describe() =>
        cluster.DescribeNodes()
        + string.Create(
            CultureInfo.InvariantCulture,
            $"; {history.Length} commands applied; {calls.OpenCount} open calls: "
                + $"{string.Join(' ', calls.Open.Take(3).Select(static call => call.What))}"
        );
}
