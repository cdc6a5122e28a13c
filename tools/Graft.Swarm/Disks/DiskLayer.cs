using System.Globalization;

namespace Graft.Swarm;

/// <summary>Complete SQL nodes on disks of a fixed capacity.</summary>
internal sealed class DiskLayer() : CountingLayer("disk")
{
    internal override string TraceName => "events (seconds, used disk space of each node, event)";

    internal override string Simulated =>
        string.Create(CultureInfo.InvariantCulture, $"{CountOf("committed")} commits");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        var plan = DiskPlan.Draw(seed);
        using var cluster = new DiskCluster(plan, seed, trace);
        cluster.Run(new DiskWorkload(cluster, plan).RunAsync);
        return Conclude(seed, $"{plan}", cluster.Loop, cluster.Counts);
    }
}
