using System.Globalization;

namespace Graft.Swarm;

/// <summary>Complete nodes with several groups, under an <see cref="UnattendedOperator"/>.</summary>
internal sealed class RolloutLayer() : CountingLayer("rollout")
{
    internal override string TraceName => "events (seconds, event)";

    internal override string Simulated =>
        string.Create(CultureInfo.InvariantCulture, $"{CountOf("wipes")} wiped disks");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        using var cluster = new RolloutCluster(seed, trace);
        var ended = new TaskCompletionSource();
        cluster.Loop.Root.Start(async () =>
        {
            await new UnattendedOperator(cluster).RunAsync();
            await ReadinessCheck.RunAsync(cluster);
            ended.SetResult();
        });
        cluster.Loop.RunUntil(ended.Task, TimeSpan.FromHours(1));
        return Conclude(seed, $"{cluster}", cluster.Loop, cluster.Counts);
    }
}
