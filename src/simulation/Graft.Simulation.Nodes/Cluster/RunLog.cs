using System.Globalization;

namespace Graft.Simulation.Nodes;

/// <summary>Writes a run's trace, and counts its injected faults and its rare events (marks).</summary>
internal sealed class RunLog(WorldLoop loop, Action<string>? trace)
{
    private readonly SortedDictionary<string, long> _faults = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _marks = new(StringComparer.Ordinal);

    internal IReadOnlyDictionary<string, long> Faults => _faults;

    internal IReadOnlyDictionary<string, long> Marks => _marks;

    internal bool IsTracing => trace is not null;

    internal void Mark(NodeMark name) => Mark(name.ToString());

    internal void Mark(EffectsMark name) => Mark(name.ToString());

    internal void Mark(string name) => _marks[name] = CountOf(name) + 1;

    internal long CountOf(string mark) => _marks.GetValueOrDefault(mark);

    internal void CountFault(string name) => _faults[name] = _faults.GetValueOrDefault(name) + 1;

    internal bool HasInjected(NodeFault fault) => _faults.ContainsKey(fault.ToString());

    internal void Trace(string source, string message) =>
        trace?.Invoke(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{loop.Elapsed.TotalMilliseconds, 10:0.000} {source, -8} {message}"
            )
        );
}
