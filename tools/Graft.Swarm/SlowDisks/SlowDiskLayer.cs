using System.Globalization;

namespace Graft.Swarm;

/// <summary>Complete nodes with default timeouts on slow and hanging disks.</summary>
internal sealed class SlowDiskLayer() : CountingLayer("slow")
{
    internal override string TraceName => "events (seconds, event)";

    internal override string Simulated => string.Create(CultureInfo.InvariantCulture, $"{CountOf("writes")} writes");

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        using var cluster = new SlowCluster(seed, trace);
        cluster.Run(new SlowDiskFaults(cluster, new SlowWorkload(cluster)).RunAsync);
        return Conclude(seed, $"{cluster.Nodes.Count} nodes", cluster.Loop, cluster.Counts);
    }
}
