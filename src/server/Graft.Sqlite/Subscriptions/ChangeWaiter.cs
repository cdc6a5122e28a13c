namespace Graft.Sqlite;

/// <summary>A subscriber that waits for a change. Its mutable state is guarded by the notifier.</summary>
/// <param name="keys">The keys of the subscriber's tables.</param>
/// <param name="commits">The number of commits that the notifier had seen at the start.</param>
internal sealed class ChangeWaiter(int[] keys, long commits)
{
    internal int[] Keys { get; } = keys;

    internal long Commits { get; } = commits;

    /// <summary>
    /// Completes with a position up to which the tables have not changed since the start; 0 if there is none.
    /// </summary>
    internal TaskCompletionSource<long> Woken { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
