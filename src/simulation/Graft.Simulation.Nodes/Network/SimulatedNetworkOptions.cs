namespace Graft.Simulation.Nodes;

/// <summary>The network characteristics of a seed.</summary>
internal sealed record SimulatedNetworkOptions
{
    /// <summary>The upper bound for each link's base latency, which is chosen once per link.</summary>
    internal required TimeSpan LatencyMax { get; init; }

    /// <summary>The number of chunks per thousand that are delayed.</summary>
    internal required int SlowPerMille { get; init; }

    /// <summary>The maximum extra delay for a delayed chunk.</summary>
    internal required TimeSpan SlowMax { get; init; }

    /// <summary>The number of chunks per thousand that are split at a random byte.</summary>
    internal required int SplitPerMille { get; init; }
}
