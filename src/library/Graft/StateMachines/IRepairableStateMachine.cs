using Graft.Storage;

namespace Graft;

/// <summary>
/// An on-disk state machine that detects corruption of its files, and whose state the node can then rebuild without a
/// restart (docs/internals/page-store.md, "Repair").
/// </summary>
internal interface IRepairableStateMachine : IDiskStateMachine
{
    /// <summary>Whether the state was discarded after corruption or a failed fsync.</summary>
    bool IsDamaged { get; }

    /// <summary>The state's files, or null if they aren't open or aren't on a real disk. Thread-safe.</summary>
    TrackedFiles? Files { get; }

    /// <summary>
    /// Sets the state's files aside and opens an empty state. Until <see cref="EndRepair"/>, readers that bypass the
    /// node must not see the new state, which is older than what they have seen. May be repeated after any failure.
    /// </summary>
    ValueTask BeginRepairAsync();

    /// <summary>Deletes the files that were set aside, if there are any. Called from any thread.</summary>
    void DeleteDamagedFiles();

    /// <summary>Called when the committed state has caught up with the discarded one.</summary>
    void EndRepair();
}
