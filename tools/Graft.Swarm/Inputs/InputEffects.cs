namespace Graft.Swarm;

/// <summary>An executed input, with everything that its log entries would carry.</summary>
/// <param name="Final">The final entry.</param>
/// <param name="Parts">The parts that precede the final entry.</param>
internal sealed record InputEffects(AppliedEffects Final, IReadOnlyList<byte[]> Parts);
