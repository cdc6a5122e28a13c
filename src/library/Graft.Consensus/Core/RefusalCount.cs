namespace Graft.Consensus;

/// <summary>The number of messages rejected for one reason, and the sender of the last one.</summary>
/// <param name="Reason">The reason for the rejection.</param>
/// <param name="Count">The number of rejections since this core was created.</param>
/// <param name="LastFrom">The sender of the last rejected message.</param>
/// <param name="LastAgo">The time since the last rejection.</param>
public readonly record struct RefusalCount(StepOutcome Reason, ulong Count, NodeId LastFrom, TimeSpan LastAgo);
