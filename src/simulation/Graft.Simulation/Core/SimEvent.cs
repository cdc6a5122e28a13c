namespace Graft.Simulation.Core;

/// <summary>A scheduled event.</summary>
/// <param name="At">The time, in 100 ns ticks since the start of the simulation.</param>
/// <param name="Order">The tiebreaker for equal times: a seeded random number, then the scheduling order.</param>
/// <param name="Kind">The kind of event.</param>
/// <param name="Node">The slot of the target node.</param>
/// <param name="Life">The target's incarnation, or zero for any.</param>
/// <param name="Argument">An argument whose meaning depends on the kind.</param>
internal readonly record struct SimEvent(long At, ulong Order, EventKind Kind, byte Node, int Life, ulong Argument);
