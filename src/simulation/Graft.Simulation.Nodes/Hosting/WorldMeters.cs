using System.Diagnostics.Metrics;

namespace Graft.Simulation.Nodes;

/// <summary>Owns the meters of all simulated nodes, and disposes them at the end of the run.</summary>
/// <remarks>
/// The framework keeps an undisposed meter alive, along with every object that the meter observes: a killed node, the
/// node's disk and the whole simulation.
/// </remarks>
internal sealed class WorldMeters : IMeterFactory
{
    private readonly List<Meter> _meters = [];

    public Meter Create(MeterOptions options)
    {
        var meter = new Meter(options);
        _meters.Add(meter);
        return meter;
    }

    public void Dispose() => _meters.ForEach(static meter => meter.Dispose());
}
