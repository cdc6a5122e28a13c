using Graft.Consensus;
using Graft.Network;

namespace Graft.Run;

/// <summary>Decides when and where a failed application starts again. Not thread-safe.</summary>
/// <param name="time">The clock.</param>
internal sealed class FailoverPolicy(TimeProvider time)
{
    /// <summary>The number of consecutive failures after which another machine takes over.</summary>
    internal const int AttemptsPerMachine = 3;

    private static readonly TimeSpan FirstRestartDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FirstRotationDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(1);

    // When this node last chose each machine. A machine that returns leadership without reporting a failure, or that
    // can't take over at all, must not be chosen forever and without back-off.
    private readonly Dictionary<NodeId, long> _chosenAt = [];

    /// <summary>Whether another machine should take over, if there is one.</summary>
    internal static bool ShouldMove(int failures, RunFailure failure) =>
        failures >= AttemptsPerMachine || failure.IsUnhealthy;

    /// <summary>Chooses the next machine, and the delay before it starts the application.</summary>
    /// <param name="failures">The number of consecutive failures on this machine.</param>
    /// <param name="candidates">The other machines that could take over. Empty to restart on this machine.</param>
    /// <returns>A null target to restart on this machine.</returns>
    internal (NodeId? Target, TimeSpan Delay) Choose(
        int failures,
        IReadOnlyList<(NodeId Node, NodeVitals Vitals)> candidates
    )
    {
        if (failures == 1)
        {
            _chosenAt.Clear();
        }

        if (candidates.Count == 0)
        {
            return (null, Doubled(FirstRestartDelay, failures - 1));
        }

        (NodeId target, NodeVitals vitals) = candidates.MaxBy(each => SinceLastAttempt(each.Node, each.Vitals));
        bool isUntried = SinceLastAttempt(target, vitals) == TimeSpan.MaxValue;
        _chosenAt[target] = time.GetTimestamp();
        return (target, isUntried ? TimeSpan.Zero : Doubled(FirstRotationDelay, failures - AttemptsPerMachine));
    }

    private static TimeSpan Doubled(TimeSpan first, int times) =>
        first * (1 << Math.Clamp(times, 0, 10)) is var delay && delay < DelayMax ? delay : DelayMax;

    private TimeSpan SinceLastAttempt(NodeId node, NodeVitals vitals)
    {
        TimeSpan failed = vitals is { ProgramFailures: > 0, ProgramFailedAgo: { } ago } ? ago : TimeSpan.MaxValue;
        return _chosenAt.TryGetValue(node, out long at) && time.GetElapsedTime(at) is var chosen && chosen < failed
            ? chosen
            : failed;
    }
}
