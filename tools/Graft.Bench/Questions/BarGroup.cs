namespace Graft.Bench.Answers;

/// <summary>Bars that share a scale.</summary>
/// <param name="Label">The group's label.</param>
/// <param name="Bars">The bars, Graft's first.</param>
internal sealed record BarGroup(string Label, IReadOnlyList<Bar> Bars);
