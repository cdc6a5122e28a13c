using Graft.Consensus;

namespace Graft;

/// <summary>The result of a successful read.</summary>
/// <param name="Applied">
/// The index of the last entry applied to the state that was read. For a SQL query, this is a lower bound: the query
/// may also see writes that were applied while it waited to run.
/// </param>
/// <param name="Level">The actual consistency level, which is never weaker than requested.</param>
/// <param name="Answer">The state machine's result.</param>
public readonly record struct QueryResult(LogIndex Applied, ReadConsistencyKind Level, ReadOnlyMemory<byte> Answer);
