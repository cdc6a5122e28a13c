namespace Graft.Simulation.Nodes;

/// <summary>An execution, with everything that its log entries carry.</summary>
/// <param name="Final">The final entry.</param>
/// <param name="Parts">The parts that precede the final entry.</param>
internal sealed record LoggedEffects(AppliedEffects Final, IReadOnlyList<byte[]> Parts);
