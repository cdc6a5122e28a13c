using Graft.Consensus;

namespace Graft;

/// <summary>The result of a successful read.</summary>
/// <param name="Applied">The index of the last entry applied to the state that was read.</param>
/// <param name="Level">The actual consistency level, which is never weaker than requested.</param>
/// <param name="Answer">The state machine's result.</param>
public readonly record struct QueryResult(LogIndex Applied, ReadConsistencyKind Level, ReadOnlyMemory<byte> Answer);
