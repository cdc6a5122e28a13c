using Graft.Consensus;

namespace Graft;

/// <summary>
/// The node's data that an <see cref="IDiskStateMachine"/> must commit together with everything applied since the last
/// commit.
/// </summary>
/// <param name="Applied">The last log entry included in the commit.</param>
/// <param name="Rows">The changed rows, in key order. Each overwrites the stored row with the same key.</param>
/// <param name="ReplacesRows">
/// Whether to delete every row that is not in <paramref name="Rows"/>. True for the commit that completes a restore.
/// </param>
public sealed record StateCommit(EntryId Applied, IReadOnlyList<StateRow> Rows, bool ReplacesRows)
{
    /// <summary>
    /// Gets whether the restore replaces a state that had diverged from the majority of voters. The old state is needed
    /// to diagnose the cause, so consider keeping it aside.
    /// </summary>
    public bool ReplacesWrongState { get; init; }
}
