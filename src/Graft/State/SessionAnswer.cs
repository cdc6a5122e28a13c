using Graft.Consensus;

namespace Graft;

/// <summary>The outcome of one command in a session.</summary>
/// <param name="Index">The index at which the command was applied or fenced.</param>
/// <param name="Answer">The state machine's result.</param>
/// <param name="Fate">Whether the result is cached, and if not, why.</param>
internal readonly record struct SessionAnswer(LogIndex Index, ReadOnlyMemory<byte> Answer, CachedResponseState Fate);
