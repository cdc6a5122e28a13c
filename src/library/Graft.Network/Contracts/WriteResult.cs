using Graft.Consensus;

namespace Graft;

/// <summary>The result of a committed and applied command.</summary>
/// <param name="Index">
/// The command's log index. A read with <see cref="ReadConsistency.AtLeast(LogIndex)"/> for this index sees the
/// command's effects.
/// </param>
/// <param name="Answer">The state machine's result.</param>
public readonly record struct WriteResult(LogIndex Index, ReadOnlyMemory<byte> Answer);
