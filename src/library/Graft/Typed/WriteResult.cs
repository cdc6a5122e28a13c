using Graft.Consensus;

namespace Graft;

/// <summary>The typed result of a command that has been committed and applied.</summary>
/// <param name="Index">
/// The command's log index. A read with <see cref="ReadConsistency.AtLeast(LogIndex)"/> this index sees the command on
/// any node.
/// </param>
/// <param name="Answer">The state machine's result.</param>
/// <typeparam name="TResult">The type of the result.</typeparam>
public readonly record struct WriteResult<TResult>(LogIndex Index, TResult Answer);
