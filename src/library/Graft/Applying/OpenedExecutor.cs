using Graft.Consensus;

namespace Graft;

/// <summary>A new executor, and the position of the state on which it was opened.</summary>
/// <param name="Executor">The executor, which the receiver must dispose.</param>
/// <param name="Last">The last applied execution, which is the base of the next one.</param>
/// <param name="Applied">The last applied entry.</param>
/// <param name="Clock">The log time after that entry.</param>
internal sealed record OpenedExecutor(ICommandExecutor Executor, ExecutionId Last, EntryId Applied, LogClock Clock);
